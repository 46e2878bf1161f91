package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
)

// file is a file, link or directory in a package.
type file struct {
	path   string // relative, with slashes
	mode   int64
	data   []byte
	target string // the link target, if the file is a link
	dir    bool
	uid    int
}

func link(name, target string) file { return file{path: name, mode: 0o777, target: target} }

type tree []file

// only returns the files that have one of these paths, or are below one.
func (t tree) only(paths ...string) tree {
	return slices.DeleteFunc(slices.Clone(t), func(f file) bool {
		return !slices.ContainsFunc(paths, func(p string) bool { return f.path == p || strings.HasPrefix(f.path, p+"/") })
	})
}

// under moves the files into a directory.
func (t tree) under(dir string) tree {
	t = slices.Clone(t)
	for i := range t {
		t[i].path = path.Join(dir, t[i].path)
	}
	return t
}

// withParents adds the missing directories, and sorts by path.
func (t tree) withParents() tree {
	all := map[string]file{}
	for _, f := range t {
		all[f.path] = f
		for dir := path.Dir(f.path); dir != "." && !all[dir].dir; dir = path.Dir(dir) {
			all[dir] = file{path: dir, mode: 0o755, dir: true}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b file) int { return strings.Compare(a.path, b.path) })
}

func (t tree) tarGz(modified time.Time) ([]byte, error) {
	var out bytes.Buffer
	compressed := gzip.NewWriter(&out)
	archive := tar.NewWriter(compressed)
	for _, f := range t.withParents() {
		h := &tar.Header{Name: f.path, Mode: f.mode, Size: int64(len(f.data)), Linkname: f.target, Uid: f.uid, ModTime: modified}
		switch {
		case f.dir:
			h.Typeflag, h.Name = tar.TypeDir, f.path+"/"
		case f.target != "":
			h.Typeflag = tar.TypeSymlink
		}
		if err := archive.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := archive.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := errors.Join(archive.Close(), compressed.Close())
	return out.Bytes(), err
}

// zip packs a tree that has no links.
func (t tree) zip(modified time.Time) ([]byte, error) {
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, f := range t {
		h := &zip.FileHeader{Name: f.path, Method: zip.Deflate, Modified: modified}
		h.SetMode(fs.FileMode(f.mode))
		w, err := archive.CreateHeader(h)
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := archive.Close()
	return out.Bytes(), err
}
