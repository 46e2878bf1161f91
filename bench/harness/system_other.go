//go:build !linux

package harness

func preferHugePages([]byte) {}
