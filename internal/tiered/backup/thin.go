package backup

import (
	"slices"
	"time"
)

// These constants set how many generations a broker keeps: the latest generations, and one for each
// of the last ten-minute periods, hours and days. Only periods that contain a generation count, and
// the current time is never used. So a clock that jumps by years displaces only one period of each
// length, and frequent writes cannot displace the generations of earlier hours and days.
const (
	keptLatest     = 20
	keptTenMinutes = 18
	keptHours      = 48
	keptDays       = 30
	keptLosses     = 10 // applies to the latest losses, and to the first losses of each day
	day            = 24 * time.Hour
)

// surplus returns the generations and losses of a broker that may be deleted. It never includes the
// generation that was current just before a recorded loss of any broker, however old that loss is.
func surplus(all map[int32]series, broker int32) []Generation {
	own := all[broker]
	kept := map[Generation]bool{}
	keep := func(generations ...Generation) {
		for _, g := range generations {
			kept[g] = true
		}
	}
	keep(lastOf(own.files, keptLatest)...)
	// Every broker keeps the last generation of a period, so the kept generations of all brokers
	// describe the same moment.
	for length, count := range map[time.Duration]int{10 * time.Minute: keptTenMinutes, time.Hour: keptHours, day: keptDays} {
		for _, period := range lastOf(periods(own.files, length), count) {
			keep(period[len(period)-1])
		}
	}
	// If a cluster loses data repeatedly, the first Loss records matter most, because the cluster
	// was intact before them.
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

// periods groups generations into time periods of the given length. The most recently written
// period comes last.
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
