package http1

// OverridesCacheControl reports whether CDNs or caching proxies obey a response field in place of Cache-Control. That
// includes all targeted fields of RFC 9213, such as CDN-Cache-Control.
func OverridesCacheControl(f Field) bool {
	const suffix = "-Cache-Control"
	isTargeted := len(f.Name) > len(suffix) && EqualFold(f.Name[len(f.Name)-len(suffix):], suffix)
	return isTargeted || IsOneOf(f.Name, "Surrogate-Control", "Edge-Control", "X-Accel-Expires")
}
