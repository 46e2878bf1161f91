package zk

import (
	"errors"
	"maps"
	"math"
	"net/url"
	"path"
	"slices"
	"strconv"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
)

// configChange is the JSON of a config change notification, a znode below /config/changes.
type configChange struct {
	Version int `json:"version"`
	// Entity is the path of the changed znode relative to /config, such as users/ann.
	Entity string `json:"entity_path"`
	// Set and Delete list the changed settings. Only gregor's kafka-configs writes these fields,
	// and Apache Kafka's brokers ignore them. Without them, the change must be read from the
	// entity's znode. That is less reliable, because the controller may have overwritten the znode
	// by then.
	Set    map[string]string `json:"set,omitempty"`
	Delete []string          `json:"delete,omitempty"`
}

// path returns the path of the changed znode, such as /config/users/ann.
func (c configChange) path() string { return configsPath + "/" + c.Entity }

// hasValues reports whether the notification in /config/changes lists the changed settings, and not
// just the entity. Only gregor's kafka-configs writes such notifications.
func (c configChange) hasValues() bool { return c.Set != nil || c.Delete != nil }

func (c configChange) keys() []string {
	return slices.Concat(slices.Sorted(maps.Keys(c.Set)), c.Delete)
}

// supportedKeys returns the changed keys that gregor applies: all keys for a broker, and only the
// SCRAM credentials for a user.
func (c configChange) supportedKeys() []string {
	switch {
	case c.isOfUser():
		return slices.DeleteFunc(c.keys(), func(key string) bool { return !zkdata.IsCredential(key) })
	case c.isOfBroker():
		return c.keys()
	}
	return nil
}

// without returns a copy of c that neither sets nor deletes the given keys. It never makes c.Set or
// c.Delete nil, because nil means that the changes must be read from the entity's znode.
func (c configChange) without(keys []string) configChange {
	c.Set = maps.Clone(c.Set)
	configChange{Delete: keys}.applyTo(c.Set)
	c.Delete = slices.DeleteFunc(slices.Clone(c.Delete), func(key string) bool { return slices.Contains(keys, key) })
	return c
}

func (c configChange) isOfUser() bool {
	return path.Dir(c.path()) == usersPath && path.Base(c.Entity) != zkdata.DefaultEntity
}

func (c configChange) isOfBroker() bool { return path.Dir(c.path()) == brokerConfigsPath }

// records returns the metadata records that apply the change to image. Only changes of users and
// brokers result in records.
func (c configChange) records(image *metadata.Image, store ConfigStore) ([]metadata.Record, error) {
	switch {
	case c.isOfUser():
		return c.userRecords(image, path.Base(c.Entity))
	case c.isOfBroker():
		return c.brokerRecords(image, path.Base(c.Entity), store)
	}
	return nil, nil
}

func (c configChange) userRecords(image *metadata.Image, name string) (records []metadata.Record, err error) {
	user, err := url.QueryUnescape(name)
	if err != nil || len(user) > math.MaxInt16 {
		return nil, errors.New("this is not the URL-encoded name of a user")
	}
	for _, mechanism := range slices.Sorted(maps.Keys(zkdata.ScramNames)) {
		key, old := zkdata.ScramNames[mechanism], image.ScramCredential(mechanism, user)
		text, set := c.Set[key]
		switch {
		case set && !slices.Contains(c.Delete, key):
			r, err := zkdata.ParseScramCredential(user, mechanism, text)
			if err != nil {
				return nil, err
			}
			if old == nil || zkdata.ScramRecordText(r) != zkdata.ScramRecordText(old) {
				records = append(records, r)
			}
		case old != nil && slices.Contains(c.Delete, key):
			records = append(records, &metadata.RemoveUserScramCredentialRecord{Name: user, Mechanism: mechanism})
		}
	}
	return records, nil
}

func (c configChange) brokerRecords(image *metadata.Image, name string, store ConfigStore) (records []metadata.Record, err error) {
	if name == zkdata.DefaultEntity {
		name = ""
	} else if id, err := strconv.ParseUint(name, 10, 31); err != nil || strconv.FormatUint(id, 10) != name {
		return nil, errors.New("this is not a broker id")
	}
	old, values := image.Config(metadata.BrokerConfig, name), map[string]string{}
	maps.Copy(values, old)
	c.applyTo(values)
	record := func(key string, value *string) {
		records = append(records, &metadata.ConfigRecord{
			ResourceType: int8(metadata.BrokerConfig), ResourceName: name, Name: key, Value: value,
		})
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if was, ok := old[key]; !ok || was != values[key] {
			record(key, new(values[key]))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(old)) {
		if _, stays := values[key]; !stays {
			record(key, nil)
		}
	}
	if len(records) == 0 {
		return nil, nil
	}
	if err := store.CheckBroker(values, name != ""); err != nil {
		return nil, err
	}
	return records, nil
}

func (c configChange) applyTo(values map[string]string) {
	maps.Copy(values, c.Set)
	for _, key := range c.Delete {
		delete(values, key)
	}
}
