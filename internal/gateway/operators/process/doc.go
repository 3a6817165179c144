// Package process reports on the running process: its binary, its uptime, and its use of CPU, memory and files.
package process
