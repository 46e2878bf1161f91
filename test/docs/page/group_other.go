//go:build !linux

package page

import "syscall"

// NewSite skips the test on these systems, so the functions are never called.

func ownGroup() *syscall.SysProcAttr { return nil }

func signalGroup(int, syscall.Signal) {}
