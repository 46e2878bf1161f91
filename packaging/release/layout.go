package main

import (
	"path"
	"slices"
	"strings"
)

// The paths in this file are those that users of other Kafka images rely on.

const (
	imageHome    = "opt/kafka"
	imageProgram = "/" + imageHome + "/bin/gregor"
	imageCommand = "/etc/kafka/docker/run"
	imageUser    = 1000

	// imageWorkingDir is that of Apache Kafka's image, whose users write opt/kafka/bin/....
	imageWorkingDir = "/"
)

var imageVolumes = map[string]struct{}{"/etc/kafka/secrets": {}, "/mnt/shared/config": {}, "/var/lib/kafka/data": {}}

// commonLayout returns the directories and links that both images have. The tools are the files of
// bin/.
func commonLayout(tools tree) tree {
	return slices.Concat(
		writableDirs("home/appuser", "opt/kafka", "opt/kafka/config", "etc/kafka", "etc/kafka/secrets", "mnt/shared/config",
			"var/lib/kafka", "var/lib/kafka/data", "bitnami/kafka", "bitnami/kafka/data",
			"var/lib/zookeeper", "var/lib/zookeeper/data", "var/lib/zookeeper/log"),
		toolLinks("usr/bin", tools),
	)
}

// scriptLayout returns the files that are of use only with a shell.
func scriptLayout() tree {
	return append(writableDirs("etc/kafka/docker"), // for sed -i
		gregorScript("etc/kafka/docker/run", "container"),
		gregorScript("etc/kafka/docker/launch", "container"),
		emptyScript("etc/kafka/docker/bash-config"),
		emptyScript("etc/kafka/docker/configureDefaults"),
		emptyScript("etc/kafka/docker/configure"),
		emptyScript("etc/kafka/docker/ensure"),
		link("etc/confluent/docker", "../kafka/docker"),
		gregorScript("usr/bin/cub", "cub"),
		// Testcontainers writes this file to the working directory, and no image can make the root
		// directory writable.
		file{path: "zookeeper.properties", mode: 0o664, uid: imageUser},
	)
}

// writableDirs returns directories of the image's user. Group 0 may write too, because OpenShift
// runs containers with that group and any user.
func writableDirs(names ...string) (t tree) {
	for _, name := range names {
		t = append(t, file{path: name, mode: 0o775, dir: true, uid: imageUser})
	}
	return t
}

func toolLinks(dir string, tools tree) (t tree) {
	for _, tool := range tools {
		t = append(t, link(path.Join(dir, path.Base(tool.path)), imageProgram))
	}
	return t
}

// gregorScript returns a script that runs gregor with these arguments, followed by its own.
func gregorScript(name string, args ...string) file {
	return script(name, "exec "+imageProgram+" "+strings.Join(args, " ")+` "$@"`)
}

// emptyScript returns a step of another image's start, which may be run or sourced. Testcontainers
// and Compose files append `kafka-storage format` to such steps, with a file that only Confluent's
// scripts write. So the script ends before any appended line.
func emptyScript(name string) file {
	return script(name, "# `gregor container` does all of this, and formats empty directories. Appended lines are not run.\n"+
		"return 0 2>/dev/null || exit 0")
}

func script(name, body string) file {
	return file{path: name, mode: 0o775, uid: imageUser, data: []byte("#!/bin/bash\n" + body + "\n")}
}
