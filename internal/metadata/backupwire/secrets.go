package backupwire

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"gregor/internal/base/tagged"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// credentialsPerRequest keeps the records of a request within what the controller writes at
	// once.
	credentialsPerRequest = 1000
	maxAdditionBytes      = 1 << 20
)

// ErrNotSuperUser means that the user may neither read nor add secrets.
var ErrNotSuperUser = errors.New("the user is not in super.users")

// Secrets is what a backup stores only in encrypted form. Its JSON is part of the backup's format.
type Secrets struct {
	Credentials []Credential `json:"credentials,omitempty"`
	// Settings has the cluster-wide dynamic settings whose values DescribeConfigs hides.
	Settings map[string]string `json:"settings,omitempty"`
}

// Credential is a SCRAM credential as the brokers store it (RFC 5802).
type Credential struct {
	User string `json:"user"`
	// Mechanism is 1 for SCRAM-SHA-256, and 2 for SCRAM-SHA-512, as in the protocol.
	Mechanism  int8   `json:"mechanism"`
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"storedKey"`
	ServerKey  []byte `json:"serverKey"`
	Iterations int32  `json:"iterations"`
}

// SecretsOf returns the secrets of a cluster, without those of mirrors and of single brokers.
func SecretsOf(image *metadata.Image) *Secrets {
	s := &Secrets{Settings: map[string]string{}}
	for c := range image.ScramCredentials() {
		s.Credentials = append(s.Credentials, Credential{c.Name, c.Mechanism, c.Salt, c.StoredKey, c.ServerKey, c.Iterations})
	}
	for name, value := range image.Config(metadata.BrokerConfig, "") {
		if !config.IsMirrorSetting(name) && config.MayBeSecret(config.ScopeBroker, name) {
			s.Settings[name] = value
		}
	}
	return s
}

// ReadSecrets returns the secrets of the broker's cluster. The user must be in super.users, even if
// the cluster has no authorizer.
func ReadSecrets(ctx context.Context, broker kmsg.Requestor) (*Secrets, error) {
	a, err := ask(ctx, broker, Question{Kind: AskReadSecrets})
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nil, ErrNotSuperUser
	case err == nil && a.Secrets == nil:
		return nil, request.ErrIncomplete
	}
	return a.Secrets, err
}

// Addition is a tagged field of an AlterUserScramCredentials request that names no user. The
// response has an Answer, or one result with an error.
type Addition struct {
	Secrets
	Execute bool `json:"execute"`
}

// AdditionIn returns the addition of a request. It returns false if there is no valid one.
func AdditionIn(req *kmsg.AlterUserSCRAMCredentialsRequest) (a Addition, isValid bool) {
	text, _ := tagged.Value(&req.UnknownTags, questionTag)
	if len(text) > maxAdditionBytes || len(req.Deletions)+len(req.Upsertions) > 0 || json.Unmarshal(text, &a) != nil {
		return Addition{}, false
	}
	return a, true
}

// AddSecrets adds the credentials and settings that the cluster lacks, and counts them. Without
// execute it only counts. kept names those that the cluster has with another value, as "user NAME
// (MECHANISM)" or "setting NAME". With an authorizer, the user must be in super.users.
func AddSecrets(ctx context.Context, broker kmsg.Requestor, s *Secrets, execute bool) (added int, kept []string, _ error) {
	var parts []Secrets
	for credentials := range slices.Chunk(s.Credentials, credentialsPerRequest) {
		parts = append(parts, Secrets{Credentials: credentials})
	}
	// The settings come last, so that one which this cluster refuses locks no user out.
	for _, part := range append(parts, Secrets{Settings: s.Settings}) {
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		put(&req.UnknownTags, Addition{part, execute})
		resp, err := req.RequestWith(ctx, transiently(broker))
		if err != nil {
			return added, kept, err
		}
		for _, r := range resp.Results {
			if r.ErrorCode == kerr.ClusterAuthorizationFailed.Code {
				return added, kept, ErrNotSuperUser
			}
			if r.ErrorCode != 0 {
				return added, kept, request.Answer(r.ErrorCode, r.ErrorMessage)
			}
		}
		a, err := answerIn(&resp.UnknownTags)
		if err != nil {
			return added, kept, err
		}
		added += a.Added
		kept = append(kept, a.Kept...)
	}
	return added, kept, nil
}
