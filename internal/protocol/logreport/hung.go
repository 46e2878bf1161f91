package logreport

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// hungTag is the tagged field of BrokerHeartbeat with the ids of the log directories whose disks
// hang. A controller that acts on the field echoes it in the response; other controllers ignore it.
const hungTag = 26495

// fullTag is the tagged field of BrokerHeartbeat that lists the ids of persistently full log
// directories.
const fullTag = 26496

// exhaustedTag is the tagged field with the ids of the full directories that have also used up
// their reserved space.
const exhaustedTag = 26497

// SetHungDirs adds the ids of hung log directories to the tags of a heartbeat or its response.
func SetHungDirs(tags *kmsg.Tags, dirs [][16]byte) { setDirs(tags, hungTag, dirs) }

// HungDirs returns the directories that were passed to [SetHungDirs].
func HungDirs(tags *kmsg.Tags) [][16]byte { return dirsOf(tags, hungTag) }

// SetFullDirs adds the ids of full log directories to the tags of a heartbeat. exhausted is the
// subset that has no reserved space left.
func SetFullDirs(tags *kmsg.Tags, full, exhausted [][16]byte) {
	setDirs(tags, fullTag, full)
	setDirs(tags, exhaustedTag, exhausted)
}

// FullDirs returns the directories that were passed to [SetFullDirs].
func FullDirs(tags *kmsg.Tags) (full, exhausted [][16]byte) {
	return dirsOf(tags, fullTag), dirsOf(tags, exhaustedTag)
}

func setDirs(tags *kmsg.Tags, tag uint32, dirs [][16]byte) {
	var value []byte
	for _, dir := range dirs {
		value = append(value, dir[:]...)
	}
	if len(value) > 0 {
		tags.Set(tag, value)
	}
}

func dirsOf(tags *kmsg.Tags, wanted uint32) (dirs [][16]byte) {
	value, _ := tagged.Value(tags, wanted)
	for ; len(value) >= 16; value = value[16:] {
		dirs = append(dirs, [16]byte(value))
	}
	return dirs
}
