// Package filecaps reads and copies the capabilities of a program's file, which setcap grants. Linux keeps them in an
// extended attribute, so a copy of the file's bytes lacks them. Other systems have none.
package filecaps
