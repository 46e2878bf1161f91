//go:build !linux

package main

// releaseProgramPages does nothing, because only Linux tells which pages can be released safely.
func releaseProgramPages() {}
