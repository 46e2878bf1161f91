package create

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// maxRounds is enough because each round copies only what has arrived during the one before.
	maxRounds = 8
	// shownNames limits the names in a sentence.
	shownNames = 5
)

// Options are the arguments of Run.
type Options struct {
	Client  admin.Client
	Archive *archive.Archive
	// Topics is the text of a [selection.Selection]. "" selects all topics.
	Topics string
	// SeesAllTopics is set if the caller knows that no ACL hides a topic from the user.
	SeesAllTopics bool
	// Copy carries out jobs, and returns a result for each; see [Copier.Copy].
	Copy func(ctx context.Context, jobs []Job) ([]Result, error)
	// Secrets returns the users and the secret settings; see [backupwire.ReadSecrets].
	Secrets func(ctx context.Context) (*backupwire.Secrets, error)
}

// run is the state of [Run].
type run struct {
	Options
	selected     selection.Selection
	cluster      string // see [archive.ClusterWord]
	schemasTopic string
	// earlier has each log as it is in the newest generation that has it, or in the last round.
	earlier map[archive.Log]*earlier
	// lacksSchemas is set once the user has turned out not to be allowed to read schemasTopic.
	lacksSchemas bool
	// restoring has the topics that cannot be read, because they are being restored. It is sorted.
	restoring []string
	// hidesTransactions is set for Apache Kafka before 3.0.
	hidesTransactions bool
	// checked has the doubted pieces that were known when a round planned its jobs.
	checked map[archive.Piece]bool
	// restoredFrom and unfinished are for the fields of [archive.Generation].
	restoredFrom, unfinished []string
	writtenBytes             int64
	producers                map[int64]Producer
}

// Run makes a backup, and returns its generation.
func Run(ctx context.Context, o Options) (*archive.Generation, error) {
	r := &run{Options: o, earlier: map[archive.Log]*earlier{}, producers: map[int64]Producer{}, checked: map[archive.Piece]bool{}}
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	stock, err := r.takeStock(ctx, nil)
	if err != nil {
		return nil, err
	}
	for round := 1; ; round++ {
		number, err := r.Archive.NextNumber(ctx)
		if err != nil {
			return nil, err
		}
		g, flaws, err := r.round(ctx, stock)
		if err != nil {
			return nil, err
		}
		// This listing precedes the next cut. So each piece in it was read before that cut, and a
		// record that compaction had removed by then has its successor in front of the cut.
		stock, err = r.takeStock(ctx, g)
		if err != nil {
			return nil, err
		}
		if flaws.spoiled == nil && stock.lost != "" {
			flaws.spoiled = fmt.Errorf("%s. All who write the backup must use the same store and key, and nothing else may delete there",
				stock.lost)
		}
		// A prune learns of a restore from the newest generation, so a new restore needs a new cut.
		hasNewRestore := r.readRestores(ctx)
		switch {
		case round < maxRounds && (flaws.spoiled != nil || len(flaws.warnings) > 0 || hasNewRestore):
			continue
		case flaws.spoiled != nil:
			return nil, fmt.Errorf("the backup is not complete after %d rounds: %w", round, flaws.spoiled)
		}
		g.Missing = append(g.Missing, flaws.warnings...)
		g.IsIncomplete = g.IsIncomplete || len(flaws.warnings) > 0
		g.WrittenBytes = r.writtenBytes
		g.RestoredFrom = r.restoredFrom
		g.Unfinished = r.unfinished
		if _, err := r.Archive.Write(ctx, g, number); err != nil {
			return nil, err
		}
		// A prune now sees the generation, but it may have begun to delete since the listing.
		stock, err = r.takeStock(ctx, g)
		switch {
		case err != nil:
			return nil, err
		case stock.lost == "":
			return g, nil
		case round == maxRounds:
			return nil, fmt.Errorf("the new generation is not complete: %s. Repeat the command", stock.lost)
		}
	}
}

// prepare learns what stays the same in all rounds.
func (r *run) prepare(ctx context.Context) (err error) {
	r.selected, err = selection.Parse(r.Topics)
	if err != nil {
		return err
	}
	// The first request is not retried, so that a wrong address or password fails at once.
	cluster, err := r.Client.Describe(ctx)
	if err != nil {
		return err
	}
	r.cluster = archive.ClusterWord(cluster.ID)
	r.schemasTopic, _ = r.Client.OwnTopics(ctx)
	versions, err := request.APIVersions(ctx, r.Client.To(admin.AnyBroker), "gregor", "backup", request.Answer)
	if err != nil {
		return err
	}
	r.hidesTransactions = !request.Supports(versions, kmsg.ListTransactions, 0)
	r.readRestores(ctx)
	return r.readEarlier(ctx)
}

// readEarlier reads the cluster's newest generation of each selection, because all selections share
// the chains of a log. It refuses to add plain text to an encrypted backup, because somebody has
// most likely forgotten the key.
func (r *run) readEarlier(ctx context.Context) error {
	entries, err := r.Archive.Entries(ctx)
	if err != nil {
		return err
	}
	isRead := map[string]bool{}
	for i, e := range entries {
		isWanted := e.Cluster == r.cluster && !isRead[e.Selection]
		if !isWanted && (i > 0 || r.Archive.Encrypts()) {
			continue
		}
		isAlike := e.Selection == archive.SelectionWord(r.Topics) || e.Selection == archive.SelectionWord(visibleTopics)
		g, err := r.Archive.Read(ctx, e)
		switch {
		case archive.IsLost(err): // An older one serves as well, at the price of some checks.
		case err != nil:
			return err
		case g.Key != "" && !r.Archive.Encrypts() && (i == 0 || isAlike):
			return fmt.Errorf("the backup in %s is encrypted, and %w. For a backup without encryption, choose another URL",
				r.Archive, archive.ErrNoKey)
		case isWanted:
			isRead[e.Selection] = true
			for log, was := range earlierOf(g) {
				r.earlier[log] = cmp.Or(r.earlier[log], was)
			}
		}
	}
	return nil
}

// flaws says why the generation of a round should not be written.
type flaws struct {
	spoiled error
	// warnings are about what another round would probably mend. The last round only reports them.
	warnings []string
}

// round takes a cut, and copies what the archive lacks of it.
func (r *run) round(ctx context.Context, s *stock) (g *archive.Generation, f flaws, _ error) {
	c, err := r.takeCut(ctx)
	if err != nil {
		return nil, f, err
	}
	g, f.spoiled, err = r.describe(ctx, c)
	if err != nil {
		return nil, f, err
	}
	jobs, places := r.planJobs(ctx, g, c, s)
	results, err := r.Copy(ctx, jobs)
	if err != nil {
		return nil, f, err
	}
	var expired, compacted []archive.Log
	for i, result := range results {
		log := jobs[i].Chain.Log
		r.writtenBytes += result.WrittenBytes
		for id, p := range result.Producers {
			r.producers[id] = r.producers[id].with(p)
		}
		places[i].Chain = result.Chain
		if result.Start > places[i].Start {
			places[i].Start = result.Start
			if !c.wasProcessed(log, result.Start) {
				expired = append(expired, log)
			}
		}
		if result.HasGaps {
			compacted = append(compacted, log)
		}
		if result.IsDenied && r.selected.Matches(log.Topic) {
			return nil, f, fmt.Errorf("the user needs Read on topic %s. Grant that, or leave the topic out with --exclude", log.Topic)
		}
		r.lacksSchemas = r.lacksSchemas || result.IsDenied
		if result.Spoiled != "" {
			f.spoiled = fmt.Errorf("%s: %s", log, result.Spoiled)
		}
	}
	if len(expired) > 0 {
		g.Missing = append(g.Missing, fmt.Sprintf("The cluster deleted the oldest records of %s before they were copied.",
			words.SomeNamed("partition", expired, shownNames)))
	}
	c.judgeTransactions(g, r.producers)
	if len(compacted) > 0 {
		f.warnings = append(f.warnings, fmt.Sprintf("Keys of %s may be missing, because compaction has kept overtaking the copy. "+
			"Raise min.compaction.lag.ms.", words.SomeNamed("partition", compacted, shownNames)))
	}
	if overtaken := c.addPositions(g); len(overtaken) > 0 {
		f.warnings = append(f.warnings, fmt.Sprintf("The cluster has kept deleting records that %s had not processed at the time of "+
			"the backup. After a restore, their output is missing.", words.SomeNamed("group", overtaken, shownNames)))
	}
	if f.spoiled == nil {
		maps.Copy(r.earlier, earlierOf(g))
	}
	return g, f, nil
}

// selects reports whether a topic belongs in the generation. Records are of no use without their
// schemas.
func (r *run) selects(topic string) bool {
	_, isRestoring := slices.BinarySearch(r.restoring, topic)
	return !isRestoring && (r.selected.Matches(topic) || topic == r.schemasTopic && !r.lacksSchemas)
}

// recently is how long before a cut a batch shows that its producer may be at work.
const recently = time.Minute
