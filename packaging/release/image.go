package main

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// addImages adds the archives for `docker load`. The kinds are "full" and "minimal".
func (a artifacts) addImages(s *source, arch string, gregor program, kinds []string) error {
	prefix := "gregor-" + s.version + "-linux-" + arch
	minimal, err := s.minimalFiles(gregor)
	if err != nil {
		return err
	}
	shared := sync.OnceValues(func() ([]byte, error) { return minimal.tarGz(s.time) })
	for _, kind := range kinds {
		switch kind {
		case "minimal":
			a[prefix+"-minimal.tar"] = func() ([]byte, error) { return s.image(arch, s.imageName()+"-minimal", s.minimalConfig(), shared) }
		case "full":
			debian, err := s.debian(arch)
			if err != nil {
				return err
			}
			base := func() ([]byte, error) { return debian.archive, nil }
			top := func() ([]byte, error) { return s.shellFiles(minimal, debian).tarGz(s.time) }
			a[prefix+"-image.tar"] = func() ([]byte, error) { return s.image(arch, s.imageName(), s.fullConfig(), base, shared, top) }
			a[prefix+"-image.cdx.json"] = func() ([]byte, error) { return s.sbom(gregor, debian.components()...) }
		default:
			return fmt.Errorf("there is no image %q; give full, minimal or both", kind)
		}
	}
	return nil
}

// image builds the archive of an image. Each layer returns a compressed tar archive.
//
// The archive has a single tag, because scripts take the name from the output of `docker load`.
func (s *source) image(arch, tagged string, config v1.Config, layers ...func() ([]byte, error)) ([]byte, error) {
	created := v1.Time{Time: s.time}
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: arch, Created: created, RootFS: v1.RootFS{Type: "layers"}, Config: config,
	})
	if err != nil {
		return nil, err
	}
	for _, pack := range layers {
		layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
			archive, err := pack()
			return io.NopCloser(bytes.NewReader(archive)), err
		})
		if err != nil {
			return nil, err
		}
		image, err = mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make dist"}})
		if err != nil {
			return nil, err
		}
	}
	tag, err := name.NewTag(tagged)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = tarball.Write(tag, image, &out)
	return out.Bytes(), err
}

func (s *source) minimalConfig() v1.Config {
	return v1.Config{
		User:         "1000:1000", // numbers, so that Kubernetes can check runAsNonRoot
		Cmd:          []string{imageProgram, "container"},
		Env:          []string{"PATH=/opt/kafka/bin:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"},
		WorkingDir:   imageWorkingDir,
		ExposedPorts: map[string]struct{}{"9092/tcp": {}, "8081/tcp": {}},
		Volumes:      imageVolumes,
		Labels: map[string]string{
			"org.opencontainers.image.title":       "gregor",
			"org.opencontainers.image.description": description,
			"org.opencontainers.image.version":     s.version,
			"org.opencontainers.image.revision":    s.commit,
			"org.opencontainers.image.licenses":    "Apache-2.0",
		},
	}
}

const bashEnv = "/usr/share/gregor/bash-env"

func (s *source) fullConfig() v1.Config {
	config := s.minimalConfig()
	config.Cmd = []string{imageCommand}
	config.Env = append(config.Env, "LANG=C.UTF-8", "BASH_ENV="+bashEnv)
	return config
}

var (
	listenersLine    = regexp.MustCompile(`(?m)^listeners=.*$`)
	loopbackSettings = regexp.MustCompile(`(?m)^(# The (server|broker) asks for no login|clientPortAddress=).*\n`)
)

// openedSamples makes the samples listen on all interfaces. Nothing reaches the loopback address of
// a container, and its network and published ports decide who may connect.
func openedSamples(samples tree) tree {
	samples = slices.Clone(samples)
	for i, f := range samples {
		data := loopbackSettings.ReplaceAll(f.data, nil)
		if bytes.Contains(data, []byte("\nadvertised.listeners=")) {
			data = listenersLine.ReplaceAllFunc(data, func(line []byte) []byte { return bytes.ReplaceAll(line, []byte("localhost"), nil) })
		}
		samples[i].data = data
	}
	return samples
}

// minimalFiles returns the whole minimal image, which is also a layer of the full one.
func (s *source) minimalFiles(gregor program) (tree, error) {
	licenses, err := thirdPartyLicenses(gregor)
	if err != nil {
		return nil, err
	}
	licenses.data = append(licenses.data, rootsNotice...)
	tools := s.programs(gregor)
	home := slices.Concat(tools, s.files.only("LICENSE"), tree{licenses})
	samples := openedSamples(s.files.only("config"))
	for _, f := range samples { // use links, so that mounted files can replace them
		home = append(home, link(f.path, "/usr/share/gregor/"+f.path))
	}
	system := tree{
		link("bin", "usr/bin"),
		{path: "tmp", mode: 0o1777, dir: true},
		{path: "etc/passwd", mode: 0o644, data: []byte("root:x:0:0::/:/bin/sh\nappuser:x:1000:1000::/home/appuser:/bin/sh\n")},
		{path: "etc/group", mode: 0o644, data: []byte("root:x:0:\nappuser:x:1000:\n")},
		{path: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: rootCertificates()},
	}
	return slices.Concat(home.under(imageHome), samples.under("usr/share/gregor"), system, s.commonLayout(tools)), nil
}

// shellFiles returns the top layer of the full image.
func (s *source) shellFiles(below tree, debian *debianLayer) tree {
	// A layer also sets the owners of the directories above its files, so it must repeat them.
	t := slices.DeleteFunc(slices.Clone(below), func(f file) bool { return !f.dir })
	for _, installed := range []string{"/usr/bin/sh", "/usr/bin/nc", bashEnv} {
		text := s.files.only("packaging/image/" + path.Base(installed))[0].data
		t = append(t, file{path: installed[1:], mode: 0o755, data: text})
	}
	return slices.Concat(t, s.scriptLayout(), tree{debian.notice()})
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
