package main

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const linuxFiles = "packaging/linux/"

// linuxPackage builds a deb or rpm package. The home argument holds the files of the release's
// tar.gz, which the package installs in /usr/lib/gregor.
func (s *source) linuxPackage(format, arch string, home tree) ([]byte, error) {
	staging, err := os.MkdirTemp("", "gregor-release-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(staging)
	info := &nfpm.Info{
		Name: "gregor", Arch: arch, Platform: "linux", Section: "net", Priority: "optional", License: "Apache-2.0",
		Maintainer: "The gregor authors", Description: description, MTime: s.time, DisableGlobbing: true,
		Version: s.linuxVersion(), VersionSchema: "none", Release: "1",
	}
	info.Scripts = nfpm.Scripts{
		PreInstall: linuxFiles + "preinstall", PostInstall: linuxFiles + "postinstall",
		PreRemove: linuxFiles + "preremove", PostRemove: linuxFiles + "postremove",
	}
	if info.Contents, err = s.contents(home, staging); err != nil {
		return nil, err
	}
	var packager nfpm.Packager = deb.Default
	info.Deb.Predepends = []string{"passwd"}
	if format == "rpm" {
		packager, info.Depends, info.RPM.BuildHost = rpm.DefaultRPM, []string{"/usr/sbin/useradd"}, "localhost"
	}
	var out bytes.Buffer
	err = packager.Package(nfpm.WithDefaults(info), &out)
	return out.Bytes(), err
}

// contents lists what is installed. nfpm reads files from a disk, so they are written to staging.
func (s *source) contents(home tree, staging string) (all files.Contents, _ error) {
	add := func(kind, from, to string, mode int64) *files.ContentFileInfo {
		info := &files.ContentFileInfo{Owner: "root", Group: "root", Mode: fs.FileMode(mode), MTime: s.time}
		all = append(all, &files.Content{Type: kind, Source: from, Destination: to, FileInfo: info})
		return info
	}
	for i, f := range home.under("gregor").withParents() {
		to := "/usr/lib/" + f.path
		switch {
		case f.dir:
			add(files.TypeDir, "", to, f.mode)
		case f.target != "":
			add(files.TypeSymlink, f.target, to, f.mode)
		default:
			staged := filepath.Join(staging, strconv.Itoa(i))
			if err := os.WriteFile(staged, f.data, 0o600); err != nil {
				return nil, err
			}
			add(files.TypeFile, staged, to, f.mode)
		}
	}
	for _, f := range home.only("bin") {
		// Confluent's package may own the names without .sh in /usr/bin. The postinstall script
		// links these names only if they are free.
		if !isConfluents(f.path) {
			add(files.TypeSymlink, "../lib/gregor/bin/gregor", "/usr/"+f.path, 0o777)
		}
	}
	for _, unit := range []string{"gregor.service", "gregor-zookeeper.service"} {
		add(files.TypeFile, linuxFiles+unit, "/usr/lib/systemd/system/"+unit, 0o644)
	}
	add(files.TypeDir, "", "/usr/share/doc/gregor", 0o755)
	add(files.TypeFile, "LICENSE", "/usr/share/doc/gregor/copyright", 0o644)
	add(files.TypeDir, "", "/etc/gregor", 0o755)
	for _, name := range []string{"server.properties", "zookeeper.properties"} {
		add(files.TypeConfigNoReplace, linuxFiles+name, "/etc/gregor/"+name, 0o640).Group = "gregor" // may contain passwords
	}
	for _, dir := range []string{"/var/lib/gregor", "/var/lib/gregor-node"} {
		state := add(files.TypeDir, "", dir, 0o750)
		state.Owner, state.Group = "gregor", "gregor"
	}
	return all, nil
}
