package when

import (
	"fmt"
	"regexp"
	"strconv"
	"sync"
	"time"
)

var datetime = sync.OnceValue(func() *regexp.Regexp {
	const (
		date      = `(\d+)-(\d\d?)-(\d\d?)`
		timeOfDay = `(\d\d?):(\d\d?)(?::(\d\d?)(?:[.,](\d+))?)?`
		zone      = `(?:Z|UTC|([-+])(\d\d)(?::?(\d\d))?)`
	)
	return regexp.MustCompile(`^` + date + `(?:(?:T| +)` + timeOfDay + ` ?` + zone + `?)?$`)
})

// These are the submatches of datetime.
const (
	year = iota + 1
	month
	dayOfMonth
	hour
	minute
	second
	fraction
	zoneSign
	zoneHours
	zoneMinutes
)

func fromDatetime(text string, parts []string) (time.Time, error) {
	if len(parts[year]) != 4 {
		return time.Time{}, fmt.Errorf("%q needs a year with four digits", text)
	}
	parts[fraction] = (parts[fraction] + "000000000")[:9]
	n := make([]int, len(parts))
	for i, digits := range parts {
		n[i], _ = strconv.Atoi(digits) // A part that is left out counts as 0.
	}
	at := time.Date(n[year], time.Month(n[month]), n[dayOfMonth], n[hour], n[minute], n[second], n[fraction], time.UTC)
	if int(at.Month()) != n[month] || at.Day() != n[dayOfMonth] || n[hour] > 23 || n[minute] > 59 || n[second] > 59 {
		return time.Time{}, fmt.Errorf("%q does not exist: check month, day, hour, minute and second", text)
	}
	if n[zoneHours] > 23 || n[zoneMinutes] > 59 {
		return time.Time{}, fmt.Errorf("%q has a time zone that does not exist", text)
	}
	zone := time.Duration(n[zoneHours])*time.Hour + time.Duration(n[zoneMinutes])*time.Minute
	if parts[zoneSign] == "-" {
		return at.Add(zone), nil
	}
	return at.Add(-zone), nil
}
