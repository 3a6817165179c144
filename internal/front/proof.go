package front

// proof is what a certificate authority that asks for path is to be told (RFC 8555 §8.3),
// nil for anybody else.
func (r *Routes) proof(path []byte) []byte {
	if r.Proof == nil {
		return nil
	}
	return r.Proof(path)
}

// prove answers a certificate authority. No service has a say in it.
func (x *exchange) prove(path []byte) outcome {
	r := &x.w.res
	r.Status, r.Body, r.by = 200, x.port.Routes.Load().proof(path), byNobody
	r.Add([]byte("Content-Type"), []byte("application/octet-stream"))
	return answered
}
