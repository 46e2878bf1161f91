package main

import (
	"bytes"
	"encoding/pem"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"golang.org/x/crypto/x509roots/fallback/bundle"

	"gregor/packaging/shell/utility"
)

// image builds an archive for `docker load`. User, paths, volumes and command are those of Apache
// Kafka's image.
func (s *source) image(arch string, gregor, shell program) ([]byte, error) {
	licenses, err := thirdPartyLicenses(gregor, shell)
	if err != nil {
		return nil, err
	}
	licenses.data = append(licenses.data, rootsNotice...)
	home := slices.Concat(s.programs(gregor), s.files.only("LICENSE"), tree{licenses})
	samples := s.files.only("config")
	for _, f := range samples { // use links, so that mounted files can replace them
		home = append(home, link(f.path, "/usr/share/gregor/"+f.path))
	}
	root, err := slices.Concat(home.under("opt/kafka"), samples.under("usr/share/gregor"), system(shell), startScripts()).tarGz(s.time)
	if err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(root)), nil })
	if err != nil {
		return nil, err
	}
	created := v1.Time{Time: s.time}
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: arch, Created: created, RootFS: v1.RootFS{Type: "layers"}, Config: s.imageConfig(),
	})
	if err != nil {
		return nil, err
	}
	if image, err = mutate.Append(image,
		mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make dist"}}); err != nil {
		return nil, err
	}
	tag, err := name.NewTag(s.imageName())
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = tarball.Write(tag, image, &out)
	return out.Bytes(), err
}

func (s *source) imageConfig() v1.Config {
	return v1.Config{
		User:         "1000:1000", // numbers, so that Kubernetes can check runAsNonRoot
		Cmd:          []string{"/etc/kafka/docker/run"},
		Env:          []string{"PATH=/opt/kafka/bin:/usr/local/bin:/usr/bin:/bin"},
		WorkingDir:   "/",
		ExposedPorts: map[string]struct{}{"9092/tcp": {}, "8081/tcp": {}},
		Volumes:      map[string]struct{}{"/etc/kafka/secrets": {}, "/mnt/shared/config": {}, "/var/lib/kafka/data": {}},
		Labels: map[string]string{
			"org.opencontainers.image.title":       "gregor",
			"org.opencontainers.image.description": description,
			"org.opencontainers.image.version":     s.version,
			"org.opencontainers.image.revision":    s.commit,
			"org.opencontainers.image.licenses":    "Apache-2.0",
		},
	}
}

// system returns the base files of the image, which contains no Linux distribution.
func system(shell program) tree {
	t := tree{
		{path: "usr/bin/sh", mode: 0o755, data: shell.data},
		link("usr/bin/bash", "sh"),
		link("bin", "usr/bin"),
		{path: "usr/sbin", mode: 0o755, dir: true},
		{path: "tmp", mode: 0o1777, dir: true},
		{path: "etc/passwd", mode: 0o644, data: []byte("root:x:0:0::/:/bin/sh\nappuser:x:1000:1000::/home/appuser:/bin/sh\n")},
		{path: "etc/group", mode: 0o644, data: []byte("root:x:0:\nappuser:x:1000:\n")},
		{path: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: rootCertificates()},
	}
	for name := range utility.All() {
		t = append(t, link("usr/bin/"+name, "sh"))
	}
	// Group 0 may write too: OpenShift runs containers with that group and any user.
	for _, dir := range []string{"home/appuser", "opt/kafka", "opt/kafka/config", "etc/kafka", "etc/kafka/secrets", "mnt/shared/config",
		"var/lib/kafka", "var/lib/kafka/data", "bitnami/kafka", "bitnami/kafka/data"} {
		t = append(t, file{path: dir, mode: 0o775, dir: true, uid: 1000})
	}
	return t
}

// startScripts returns the startup scripts that users' own scripts call. Testcontainers for Go
// expects them at the paths of Confluent's image.
func startScripts() tree {
	var t tree
	for _, step := range []string{"run", "launch"} {
		t = append(t, file{path: step, mode: 0o755, data: []byte("#!/bin/sh\nexec /opt/kafka/bin/gregor container\n")})
	}
	for _, step := range []string{"bash-config", "configureDefaults", "configure", "ensure"} {
		t = append(t, file{path: step, mode: 0o755, data: []byte("#!/bin/sh\n# The step launch does all of this.\n")})
	}
	return append(t.under("etc/kafka/docker"), link("etc/confluent/docker", "../kafka/docker"))
}

const rootsNotice = "==== /etc/ssl/certs/ca-certificates.crt\n\nMozilla's root certificates, from golang.org/x/crypto/x509roots/fallback.\n" +
	"Mozilla publishes them under the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/\n"

// rootCertificates returns Mozilla's root certificates, which are needed to reach identity
// providers. It omits roots with constraints, because a PEM file cannot express constraints.
func rootCertificates() (text []byte) {
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}

// chart packs the Helm chart with this version.
func (s *source) chart() ([]byte, error) {
	t := s.files.only("packaging/helm")
	for i, f := range t {
		t[i].path = strings.TrimPrefix(f.path, "packaging/helm/")
		if t[i].path == "gregor/Chart.yaml" {
			t[i].data = bytes.ReplaceAll(f.data, []byte("0.0.0"), []byte(s.version))
		}
	}
	return t.tarGz(s.time)
}

func (s *source) manifests() ([]byte, error) {
	text, err := os.ReadFile("packaging/kubernetes/gregor.yaml")
	return bytes.ReplaceAll(text, []byte("gregor:0.0.0"), []byte(s.imageName())), err
}
