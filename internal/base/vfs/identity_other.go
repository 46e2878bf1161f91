//go:build !linux

package vfs

import "io/fs"

func osIdentity(fs.FileInfo) string { return "" }
