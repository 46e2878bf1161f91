package main

import (
	"encoding/json"
	"path"
	"strings"
)

// The paths in this file are those that users of other Kafka images rely on.

const (
	imageHome    = "opt/kafka"
	imageProgram = "/" + imageHome + "/bin/gregor"
	imageCommand = "/opt/kafka/docker/run"
	imageUser    = 1000

	// imageWorkingDir is that of Apache Kafka's image, whose users write opt/kafka/bin/....
	imageWorkingDir = "/"
)

var imageVolumes = map[string]struct{}{"/etc/kafka/secrets": {}, "/mnt/shared/config": {}, "/var/lib/kafka/data": {}}

// standIn is the part of a table in internal/cli/container/images that describes files.
type standIn struct {
	Data           []struct{ Path, Log string }
	Writable       []string
	Scripts, Links map[string]string
}

func readStandIns() (all []standIn, err error) {
	text, err := output([]string{"GOOS=", "GOARCH="}, goCommand(), "run", "./internal/cli/container/images/layout")
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal([]byte(text), &all)
	return all, err
}

// commonLayout returns the directories and links that both images have. The tools are the files of
// bin/. A new volume gets the owner of the directory that it covers, so each place for data exists.
func (s *source) commonLayout(tools tree) (t tree) {
	for _, tool := range tools {
		t = append(t, link(path.Join("usr/bin", path.Base(tool.path)), imageProgram))
	}
	for _, image := range s.standIns {
		t = append(t, writableDirs(image.Writable...)...)
		for _, dirs := range image.Data {
			t = append(t, writableDirs(dirs.Path, dirs.Log)...)
		}
		for name, target := range image.Links {
			t = append(t, link(name[1:], target))
		}
	}
	return t
}

// scriptLayout returns the files that are of use only with a shell. Users' own scripts edit them.
func (s *source) scriptLayout() (t tree) {
	for _, image := range s.standIns {
		for name, commands := range image.Scripts {
			t = append(t, file{path: name[1:], mode: 0o775, uid: imageUser, data: []byte("#!/bin/bash\n" + commands + "\n")})
		}
	}
	return t
}

// writableDirs returns directories of the image's user. Group 0 may write too, because OpenShift
// runs containers with that group and any user. Below /tmp everybody may.
func writableDirs(names ...string) (t tree) {
	for _, name := range names {
		if name == "" || strings.Contains(name, "*") {
			continue
		}
		dir := file{path: name[1:], mode: 0o775, dir: true, uid: imageUser}
		if strings.HasPrefix(name, "/tmp/") {
			dir.mode = 0o777
		}
		t = append(t, dir)
	}
	return t
}
