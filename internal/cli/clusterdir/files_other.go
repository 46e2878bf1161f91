//go:build !unix

package clusterdir

import "io/fs"

func keepOwner(string, fs.FileInfo) error { return nil }
