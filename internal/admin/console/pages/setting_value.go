package pages

import (
	"fmt"
	"math"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/console/view"
	"gregor/internal/base/when"
	"gregor/internal/config"
)

// units has the unit of a duration, by the end of its setting's name.
var units = map[string]time.Duration{".ms": time.Millisecond, ".seconds": time.Second, ".minutes": time.Minute, ".hours": time.Hour}

// unitOf returns 0 unless the setting is a duration.
func unitOf(k *config.Key) time.Duration {
	if k.Type != config.TypeLong && k.Type != config.TypeInt {
		return 0
	}
	return units[path.Ext(k.Name)]
}

// formOf says which values a setting takes.
func formOf(k *config.Key) string {
	if unitOf(k) == 0 {
		return "Type: " + k.TypeInWords() + "."
	}
	return "Type: " + k.TypeInWords() + ". You can also write a duration, such as 15m, 12h or 30d."
}

// typedValue converts what a user has typed for a setting to the value that the brokers take. It
// leaves a setting that it does not know to the brokers.
func typedValue(scope config.Scope, name, typed string) (string, error) {
	k := config.Lookup(scope, name)
	if k == nil || k.Sensitive() {
		return typed, nil
	}
	value, unit := typed, unitOf(k)
	// A negative number means no limit, which is not what -30d says.
	if d, err := when.ParseDuration(typed); err == nil && unit > 0 && !strings.Contains(typed, "-") {
		if d%unit != 0 {
			return "", invalid("%s cannot be %q, because it counts whole %s", name, typed, path.Ext(name)[1:])
		}
		value = strconv.FormatInt(int64(d/unit), 10)
	}
	if _, err := k.Parse(value); err != nil {
		return "", invalid("%s cannot be %q. %s", name, typed, formOf(k))
	}
	return value, nil
}

// typedSettings parses the form field "settings", which has one NAME=VALUE of a topic per line.
func typedSettings(r *Request) (settings map[string]string, err error) {
	settings = map[string]string{}
	for _, line := range lines(r.field("settings")) {
		name, typed, ok := strings.Cut(line, "=")
		if !ok {
			return nil, invalid("the setting %q has no value; write NAME=VALUE", line)
		}
		name = strings.TrimSpace(name)
		if settings[name], err = typedValue(config.ScopeTopic, name, strings.TrimSpace(typed)); err != nil {
			return nil, err
		}
	}
	return settings, nil
}

func source(s kmsg.ConfigSource) view.Cell {
	switch s {
	case kmsg.ConfigSourceDynamicTopicConfig:
		return view.Text("this topic").As(view.Good)
	case kmsg.ConfigSourceGroupConfig:
		return view.Text("this group").As(view.Good)
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return view.Text("this broker").As(view.Good)
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return view.Text("all brokers").As(view.Good)
	case kmsg.ConfigSourceStaticBrokerConfig:
		return view.Text("the broker's file").As(view.Good)
	}
	return view.Text("default").As(view.Muted)
}

// settingValue returns the cell for a setting's value. It hides secrets, and adds a readable form
// of large durations and sizes.
func settingValue(key string, value *string, secret bool) view.Cell {
	shown := text(value)
	switch n, _ := strconv.ParseInt(shown, 10, 64); {
	case secret:
		return view.Text("secret").As(view.Muted)
	case value == nil:
		return view.Text("not set").As(view.Muted)
	case n == math.MaxInt64:
		shown += " (no limit)"
	case strings.HasSuffix(key, ".ms") && n >= 1000:
		shown += " (" + durationText(n) + ")"
	case strings.HasSuffix(key, ".bytes") && n >= 1024:
		shown += " (" + view.Size(n) + ")"
	}
	return view.Text(shown).As(view.Code)
}

func durationText(ms int64) string {
	const dayMs = 24 * 60 * 60 * 1000
	switch {
	case ms == dayMs:
		return "1 day"
	case ms > dayMs:
		return fmt.Sprintf("%.4g days", float64(ms)/dayMs)
	}
	return (time.Duration(ms) * time.Millisecond).String()
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
