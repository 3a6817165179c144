package auth

// A Denial says why a login was refused. It is for operators: clients learn only the status. As an error it is an
// [ErrRefused].
//
// The constants are ordered by how far the credentials got. If several modules refuse, the highest is reported: a token
// that has expired at its own issuer is merely unknown to the others.
type Denial uint8

// The reasons for refusing a login, ordered from the earliest failed check to the latest.
const (
	NoCredentials Denial = iota + 1
	UnreadableCredentials
	NoCertificate
	MalformedToken
	UnsupportedAlgorithm
	UnknownKey
	WrongCredentials
	WrongAuthority
	NoCertificateName
	CertificateExpired
	BadSignature
	WrongIssuer
	WrongAudience
	NoUserClaim
	NoExpiry
	NotYetValid
	TokenExpired
	UnusableName
	NumDenials
)

var denialTexts = [NumDenials]string{
	NoCredentials:         "the client sent no credentials",
	UnreadableCredentials: "the credentials are malformed, or not of the realm's scheme",
	NoCertificate:         "the client sent no certificate",
	MalformedToken:        "the token is not a signed JWT",
	UnsupportedAlgorithm:  "the token's signing algorithm is not supported by any of the issuer's keys",
	UnknownKey:            "the token's signing key is not among the issuer's keys",
	WrongCredentials:      "wrong credentials",
	WrongAuthority:        "the client's certificate is from the wrong authority",
	NoCertificateName:     "the client's certificate does not name exactly one user",
	CertificateExpired:    "the client's certificate has expired",
	BadSignature:          "the token has a bad signature",
	WrongIssuer:           "the token has the wrong issuer",
	WrongAudience:         "the token has the wrong audience",
	NoUserClaim:           "the token names no user",
	NoExpiry:              "the token has no expiry",
	NotYetValid:           "the token is not yet valid",
	TokenExpired:          "the token has expired",
	UnusableName:          "the user's name is empty, or has control characters or blanks around it",
}

func (d Denial) Error() string { return denialTexts[d] }

// Is implements [errors.Is].
func (d Denial) Is(target error) bool { return target == ErrRefused }
