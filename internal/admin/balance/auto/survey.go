package auto

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestTimeout is how long a broker may take to report its settings and its disk space.
const requestTimeout = 10 * time.Second

// takeSurvey asks each running broker for the space on its disks.
func (w *worker) takeSurvey(image *metadata.Image) {
	w.leftovers = leftovers(image)
	if !slices.Equal(w.leftovers, w.cleanedUp) {
		w.cleanedUp = nil
	}
	s := policy.Survey{Leftovers: w.leftovers != nil && w.cleanedUp == nil}
	for b := range image.Brokers() {
		if !b.IsActive() {
			continue
		}
		err := w.surveyBroker(b, &s)
		if err != nil {
			s.Obstacle = fmt.Sprintf("broker %d cannot take part: %v", b.ID, err)
			s.FullDirs = w.survey.FullDirs
			s.Urgent = w.survey.Urgent
			break
		}
	}
	w.survey = s
	w.surveyed = time.Now()
}

// leftovers returns the names of the dynamic broker settings that balancing runs have left behind,
// followed by the ids of the running brokers. It returns nil if there are no such settings.
//
// The caller attempts a cleanup whenever the result changes. The ids make it try again when a
// broker returns that was down during the last cleanup.
func leftovers(image *metadata.Image) (found []string) {
	for name := range image.Config(metadata.BrokerConfig, "") {
		if run.IsMark(name) {
			found = append(found, name)
		}
	}
	if found == nil {
		return nil
	}
	slices.Sort(found)
	for b := range image.Brokers() {
		if b.IsActive() {
			found = append(found, strconv.Itoa(int(b.ID)))
		}
	}
	return found
}

// errOtherProgram means that a broker runs Apache Kafka. Automatic balancing waits then, because
// during a migration brokers may be empty or stopped on purpose.
var errOtherProgram = errors.New(
	"it runs Apache Kafka; automatic balancing begins when the migration is complete")

// surveyBroker asks a broker for its log directories, and adds the nearly full ones to s.
func (w *worker) surveyBroker(b *metadata.Broker, s *policy.Survey) error {
	ctx, cancel := context.WithTimeout(w.ctx, requestTimeout)
	defer cancel()
	epoch, isKnown := w.checked[b.ID]
	if !isKnown || epoch != b.Epoch {
		_, err := w.isEnabledAt(ctx, b.ID)
		if err != nil {
			return err
		}
		w.checked[b.ID] = b.Epoch
	}
	resp, err := request.NewDescribeLogDirs().RequestWith(ctx, w.client(b.ID))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("asking for its log directories: %w", err)
	}
	for _, dir := range resp.Dirs {
		if dir.ErrorCode == 0 && (plan.Dir{Total: dir.TotalBytes, Free: dir.UsableBytes}).NearlyFull() {
			s.FullDirs = append(s.FullDirs, fmt.Sprintf("%s of broker %d", dir.Dir, b.ID))
			// Less than 10% of free space is urgent. gregor doctor and the disk alert use the same
			// threshold.
			s.Urgent = s.Urgent || dir.UsableBytes < dir.TotalBytes/10
		}
	}
	return nil
}

// isEnabledAt asks a broker whether automatic balancing is enabled on it. It returns
// errOtherProgram if the broker does not know the setting.
func (w *worker) isEnabledAt(ctx context.Context, id int32) (bool, error) {
	req := request.NewDescribeBrokerConfigs(id, EnableKey)
	configs, err := request.DescribeConfigs(ctx, w.client(id), req, request.CodeOnly)
	if err != nil {
		return false, fmt.Errorf("asking for its settings: %w", err)
	}
	for _, setting := range configs {
		switch {
		case setting.Name != EnableKey || setting.Value == nil:
			// Skip it. A nil value means that the broker does not know the setting.
		case setting.Source == kmsg.ConfigSourceDefaultConfig:
			return w.o.Live.Load().BalancingOfController(EnableKey) == true, nil
		default:
			return config.IsTrue(*setting.Value), nil
		}
	}
	return false, errOtherProgram
}

var errTurnedOffThere = errors.New("it does not have " + EnableKey +
	"=true; set that for the whole cluster with kafka-configs --entity-default")

// checkResponsible reports a health problem if the broker in charge of automatic balancing has that
// feature turned off, or does not support it. Without the report, enabling it on the other brokers
// would silently have no effect.
func (w *worker) checkResponsible(id int32) {
	if id < 0 {
		w.setBlocked(nil)
		return
	}
	w.surveyed = time.Now()
	ctx, cancel := context.WithTimeout(w.ctx, requestTimeout)
	defer cancel()
	enabled, err := w.isEnabledAt(ctx, id)
	if err == nil && !enabled {
		err = errTurnedOffThere
	}
	// Report no problem if the broker that is responsible for balancing does not respond. If it is
	// dead, it will soon be fenced. If it is alive, it will report the connection problem itself.
	if !errors.Is(err, errTurnedOffThere) && !errors.Is(err, errOtherProgram) {
		w.setBlocked(nil)
		return
	}
	w.setBlocked(map[string]string{"brokers": fmt.Sprintf("broker %d is responsible, but cannot act: %v", id, err)})
}
