package watch

import (
	"fmt"

	"gregor/internal/base/health"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// differences compares the settings of this broker, whose id is self, with those of the other
// running brokers. It returns a problem for each setting on which this broker is in the minority,
// or tied. It ignores brokers that do not publish their settings: those of Apache Kafka.
func differences(image *metadata.Image, self int32) (found []health.Problem) {
	var own profile
	var all []profile
	for b := range image.Brokers() {
		if !b.HonoursProtection() || b.Fenced && b.ID != self {
			continue
		}
		p := profileOf(image, b)
		all = append(all, p)
		if b.ID == self {
			own = p
		}
	}
	if own.traits == nil {
		return nil
	}
	for name, mine := range own.traits {
		side, others := largestOtherSide(all, func(p profile) (string, bool) {
			theirs, applies := p.traits[name]
			if theirs.value == mine.value {
				return "", applies
			}
			return "=" + theirs.value, applies
		})
		if side != "" {
			detail := fmt.Sprintf("it has %s, but there is %s on %s", mine.shown, others[0].traits[name].shown, named(others))
			found = append(found, health.Problem{Kind: health.SettingsDiffer, Subject: name, Detail: detail})
		}
	}
	side, others := largestOtherSide(all, func(p profile) (string, bool) { return storeDifference(own, p), true })
	if side != "" {
		found = append(found, health.Problem{Kind: health.SettingsDiffer, Subject: config.StoreURLKey, Detail: side + " " + named(others)})
	}
	return found
}

// storeDifference describes how the remote stores of two brokers differ, or returns "". The caller
// completes the sentence with the other broker's name.
func storeDifference(own, other profile) string {
	if lack := own.store.Lacks(other.store); lack != "" {
		return "it has " + lack + ", unlike"
	}
	if lack := other.store.Lacks(own.store); lack != "" {
		return "unlike here, there is " + lack + " on"
	}
	return ""
}

// largestOtherSide groups the brokers by how they differ from this broker in a setting. The sideOf
// function returns the name of a broker's group, or "" if the broker does not differ.
//
// It returns the name and the members of the largest group that differs. The name is "" if that
// group is smaller than the group that agrees with this broker.
func largestOtherSide(all []profile, sideOf func(profile) (side string, counts bool)) (string, []profile) {
	sides := map[string][]profile{}
	largest := ""
	for _, p := range all {
		side, counts := sideOf(p)
		if !counts {
			continue
		}
		sides[side] = append(sides[side], p)
		if side != "" && (largest == "" || len(sides[side]) > len(sides[largest])) {
			largest = side
		}
	}
	if len(sides[largest]) < len(sides[""]) {
		return "", nil
	}
	return largest, sides[largest]
}

func named(profiles []profile) string {
	var ids []int32
	for _, p := range profiles {
		ids = append(ids, p.broker)
	}
	return words.SomeNamed("broker", ids, 5)
}
