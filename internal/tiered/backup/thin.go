package backup

import (
	"slices"
	"time"
)

// These constants set how many versions of its backup a broker keeps. It keeps the latest versions,
// plus one for each recent ten-minute period, hour and day. So frequent backups cannot push out
// those of earlier hours and days.
//
// Only periods that have a backup are counted, and the current time is never used. So if the clock
// jumps ahead by years, the older backups do not all expire at once.
const (
	keptLatest     = 20
	keptTenMinutes = 18
	keptHours      = 48
	keptDays       = 30
	// keptLosses limits how many reports of data loss a broker keeps in the remote store. It keeps
	// the latest keptLosses reports, and also the first keptLosses reports of each day.
	keptLosses = 10
	day        = 24 * time.Hour
)

// surplus returns the old backups of a broker that may be deleted, and likewise its old reports of
// data loss. The last backup before a reported loss is always kept, however old it is and whichever
// broker reported the loss.
func surplus(all map[int32]series, broker int32) []Generation {
	own := all[broker]
	kept := map[Generation]bool{}
	keep := func(generations ...Generation) {
		for _, g := range generations {
			kept[g] = true
		}
	}
	keep(lastOf(own.files, keptLatest)...)
	// Keep the last backup of each recent ten-minute period, hour and day. All brokers follow this
	// rule, so the backups that they keep describe the same moments.
	for length, count := range map[time.Duration]int{10 * time.Minute: keptTenMinutes, time.Hour: keptHours, day: keptDays} {
		for _, period := range lastOf(periods(own.files, length), count) {
			keep(period[len(period)-1])
		}
	}
	// Keep the latest reports of data loss, and the first ones of each day. If a cluster loses data
	// repeatedly, the first reports matter most, because they show when it was still intact.
	keep(lastOf(own.losses, keptLosses)...)
	for _, period := range lastOf(periods(own.losses, day), keptDays) {
		keep(period[:min(len(period), keptLosses)]...)
	}
	for _, s := range all {
		for _, loss := range s.losses {
			if g, found := own.at(loss.At); found {
				keep(g)
			}
		}
	}
	return slices.DeleteFunc(slices.Concat(own.files, own.losses), func(g Generation) bool { return kept[g] })
}

// periods groups backups by the time period, such as the hour, in which they were written. The
// group with the most recently written backup comes last.
func periods(generations []Generation, length time.Duration) [][]Generation {
	var order []int64
	members := map[int64][]Generation{}
	for _, g := range generations {
		start := g.At.Truncate(length).Unix()
		order = append(slices.DeleteFunc(order, func(s int64) bool { return s == start }), start)
		members[start] = append(members[start], g)
	}
	var all [][]Generation
	for _, start := range order {
		all = append(all, members[start])
	}
	return all
}

func lastOf[T any](all []T, n int) []T { return all[max(len(all)-n, 0):] }
