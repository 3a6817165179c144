// Package conf reads the XML file of a gateway member into a checked,
// immutable model with every default filled in.
//
// The file is KAAZING Gateway's gateway-config.xml, unchanged; our own
// settings stand in the namespace urn:kzfast:config:1 (prefix kz by
// convention). The contract is config.md; rule ids such as H-1 or U-3 in
// diagnostics are those of its section 14, ids of the form KZ-n are
// ours.
//
//	bytes ──charset──▶ tokens ──tree──▶ positioned elements
//	   sniff (root, namespace) ▶ substitute ${...} ▶ grammar ▶ resolve ▶ Config
//	                                  │                │          │
//	                                  └── Diagnostics: all faults, with file:line:column
//
// Each element has a row with its type, its default and what becomes of it, in
// the file that is named after the element around it: options of an accept in
// acceptoptions.go, the properties of a type of service in the file of its name.
// A row also says where the option applies, and whether a change needs a new
// process. A field whose tag names a row has its final value. The grammar check
// runs on the rows, and the documentation is generated from them: see [Registry].
//
// The package opens no socket and asks no name server: [Load] reads the
// configuration file and the files it names. What depends on the host
// (addresses, interfaces, names) is checked by [Config.CheckHost] through a
// [Resolver], and several members' files against one another by
// [CheckMembers].
//
//	c, ds := conf.Load("member.xml", conf.Options{Define: defs})
//	for _, d := range ds { fmt.Fprintln(os.Stderr, d) }
//	if ds.Failed() { os.Exit(255) }
package conf
