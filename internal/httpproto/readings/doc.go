// Package readings matches a URL path under all the ways in which servers interpret paths. A reading is one such
// interpretation.
//
// Servers disagree about which paths are the same: to some, /ADMIN/, //admin;v=1/ and /admin%2F are /admin/. A proxy
// does not know how its backend normalizes paths, so it must consider all readings at once.
//
// Most normalization steps only merge names: servers decode a second time, ignore letter case, or drop parameters and
// the trailing characters that Windows ignores. The loosest form of a name is the result of all these steps. Two names
// that any server treats as equal have the same loosest form.
//
// The order of the steps matters only for the end of a parameter. Tomcat drops /;a%2Fb/ as a whole, whereas a server
// that decodes first finds the segment b in it. A [PathTree] considers both.
//
// Paths are decoded as in [http1.Request]. Dot segments are not resolved, so the caller must handle "." and "..".
package readings
