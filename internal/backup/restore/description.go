package restore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/admin/spec"
	"gregor/internal/backup/archive"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// planDescription chooses what is restored besides the topics, and counts what the cluster lacks of
// it.
func (p *Plan) planDescription(ctx context.Context, target *targetCluster) (err error) {
	saved := p.generation.Description
	if !p.isWholeCluster(target) {
		// A user or a permission that was removed since the backup must not come back with a topic.
		groups := p.groupsOf(p.unfinished())
		p.description.Groups = lists.Filter(saved.Groups, func(described spec.Group) bool {
			return slices.ContainsFunc(groups, func(g archive.Group) bool { return g.Name == described.Name })
		})
		if len(saved.ACLs)+len(saved.Users)+len(saved.Quotas) > 0 {
			p.note("Users, ACLs and quotas are left out, because the cluster may have removed some on purpose. --with-access adds them.")
		}
		if err := p.checkProtection(ctx); err != nil {
			return err
		}
		return p.addDescription(ctx, false)
	}
	p.description = saved
	p.description.Settings = maps.Clone(saved.Settings)
	if minISR, _ := strconv.Atoi(saved.Settings[config.MinISRKey]); minISR > len(target.Brokers) {
		delete(p.description.Settings, config.MinISRKey)
	}
	if p.o.NoACLs {
		p.description.ACLs = nil
	}
	if err := p.checkProtection(ctx); err != nil {
		return err
	}
	if p.secrets, err = p.o.Archive.OpenSecrets(p.generation); err != nil {
		return err
	}
	return p.addDescription(ctx, false)
}

// isWholeCluster reports whether the restore fills a cluster. It does not if the cluster may be in
// use: if it has an open topic from any restore, or if topics come back into their own cluster. A
// restore that is continued loses nothing by that, because it has added the description before its
// first topic.
func (p *Plan) isWholeCluster(target *targetCluster) bool {
	if p.o.WithAccess || p.o.Topics != "" {
		return p.o.WithAccess
	}
	isSuspect := p.generation.Selection != "" || p.generation.ClusterID == target.ID
	for name := range target.Topics {
		isOwn := name == target.schemasTopic || name == target.auditTopic || ident.IsOfBrokers(name)
		state := target.restores[name].State
		if !isOwn && (state == backupwire.Open || state == "" && isSuspect) {
			return false
		}
	}
	return true
}

// checkProtection refuses to restore protected records into a cluster that would show them to
// everybody.
func (p *Plan) checkProtection(ctx context.Context) error {
	saved := p.generation.Description.ACLs
	if p.o.NoACLs || len(p.description.ACLs)+len(p.unfinished()) == 0 {
		return nil
	}
	hasAuthorizer, err := p.hasAuthorizer(ctx)
	if err != nil {
		return err
	}
	if hasAuthorizer {
		return p.checkOpenTopics(ctx)
	}
	if len(saved) > 0 {
		p.obstacle("The backup has %s, but the cluster has no authorizer, so everybody could read all records. "+
			"Start the brokers with an authorizer, or agree with --no-acls.", words.Count(len(saved), "ACL"))
		p.description.ACLs = nil
	}
	return nil
}

// checkOpenTopics looks for the topics that an authorizer would let everybody use. A topic that had
// no ACL gets only a note, because the generation does not say whether it was open then too.
func (p *Plan) checkOpenTopics(ctx context.Context) error {
	savedNames := map[string]string{}
	for _, t := range p.unfinished() {
		savedNames[t.Name] = t.saved.Name
	}
	open, err := spec.OpenTopics(ctx, p.o.Client, slices.Sorted(maps.Keys(savedNames)), p.description.ACLs)
	var hadACLs, hadNone []string
	for _, name := range open {
		if spec.Guards(p.generation.Description.ACLs, savedNames[name]) {
			hadACLs = append(hadACLs, name)
		} else {
			hadNone = append(hadNone, name)
		}
	}
	const cause = "because the cluster has allow.everyone.if.no.acl.found=true"
	if len(hadACLs) > 0 {
		p.obstacle("No ACL would guard %s as in the backup, so everybody could read the records, %s. Create ACLs first, add the saved "+
			"ones with --with-access, or agree with --no-acls.", words.SomeNamed("topic", hadACLs, shownNames), cause)
	}
	if len(hadNone) > 0 {
		p.note("Everybody can use %s, %s, and the backup has no ACL for that.", words.SomeNamed("topic", hadNone, shownNames), cause)
	}
	return err
}

func (p *Plan) hasAuthorizer(ctx context.Context) (has bool, _ error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType = kmsg.ACLResourceTypeCluster
	req.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	req.Operation = kmsg.ACLOperationAny
	req.PermissionType = kmsg.ACLPermissionTypeAny
	err := request.Retry(ctx, admin.RetryTimeout, func() error {
		resp, err := req.RequestWith(ctx, p.o.Client.To(admin.AnyBroker))
		has = err == nil && resp.ErrorCode != kerr.SecurityDisabled.Code
		return err
	})
	return has, err
}

// addDescription adds what the cluster lacks of the users, ACLs, quotas and settings, or only
// counts it. What it must leave out becomes a note.
func (p *Plan) addDescription(ctx context.Context, execute bool) (err error) {
	var kept, conflicts []string
	if p.secrets != nil {
		err = request.Retry(ctx, admin.RetryTimeout, func() (err error) {
			p.Secrets, kept, err = backupwire.AddSecrets(ctx, p.o.Client.To(admin.AnyBroker), p.secrets, execute)
			return err
		})
	}
	if errors.Is(err, backupwire.ErrNotSuperUser) {
		p.note("The users and the secret settings are left out. To add them, run the command again as a super user, with --with-access.")
		p.secrets = nil
	} else if err != nil {
		return err
	}
	p.Added, conflicts, err = spec.Add(ctx, p.o.Client, &p.description, execute)
	if len(kept) > 0 {
		conflicts = append(conflicts, "The cluster keeps its own secret for "+words.Printable(words.Some(kept, shownNames), 1000))
	}
	for _, conflict := range conflicts {
		if note := strings.TrimSuffix(conflict, ".") + "."; !slices.Contains(p.Notes, note) {
			p.Notes = append(p.Notes, note)
		}
	}
	return err
}
