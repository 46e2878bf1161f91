package logreport

import "github.com/twmb/franz-go/pkg/kmsg"

// hungTag is the tagged field of BrokerHeartbeat with the ids of the log directories whose disks hang. A controller that acts on it
// repeats it in the response. Others ignore it.
const hungTag = 26495

// SetHungDirs adds directories to the tags of a heartbeat or of its response.
func SetHungDirs(tags *kmsg.Tags, dirs [][16]byte) {
	var value []byte
	for _, dir := range dirs {
		value = append(value, dir[:]...)
	}
	if len(value) > 0 {
		tags.Set(hungTag, value)
	}
}

// HungDirs returns the directories that were passed to [SetHungDirs].
func HungDirs(tags *kmsg.Tags) (dirs [][16]byte) {
	tags.Each(func(tag uint32, value []byte) {
		for ; tag == hungTag && len(value) >= 16; value = value[16:] {
			dirs = append(dirs, [16]byte(value))
		}
	})
	return dirs
}
