package backup

import (
	"slices"
	"time"
)

// What a broker keeps. Only periods that have a generation count, and nothing is compared with the present time. So a clock that jumps
// by years costs one period of each kind, and a cluster that writes without pause cannot push out those of earlier hours and days.
const (
	keptLatest     = 20
	keptTenMinutes = 18
	keptHours      = 48
	keptDays       = 30
	keptLosses     = 10 // the latest, and also the first ones of each day
	day            = 24 * time.Hour
)

// surplus returns the generations and losses that a broker need not keep. It keeps what counts at the time before each loss of any
// broker, however old that is.
func surplus(all map[int32]series, broker int32) []Generation {
	own := all[broker]
	kept := map[Generation]bool{}
	keep := func(generations ...Generation) {
		for _, g := range generations {
			kept[g] = true
		}
	}
	keep(lastOf(own.files, keptLatest)...)
	// All brokers keep the last generation of a period, so those fit together.
	for length, count := range map[time.Duration]int{10 * time.Minute: keptTenMinutes, time.Hour: keptHours, day: keptDays} {
		for _, period := range lastOf(periods(own.files, length), count) {
			keep(period[len(period)-1])
		}
	}
	// Among many losses the first ones matter most, because the cluster was whole before them.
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

// periods groups generations by time. The period that was written to last comes last.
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
