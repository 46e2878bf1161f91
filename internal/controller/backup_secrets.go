package controller

import (
	"bytes"
	"fmt"
	"math"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// addSecrets handles an AlterUserScramCredentials request with the secrets of a backup. It adds
// those that the cluster lacks, or none if one of them is invalid. Only the controller can tell
// without a race that it overwrites nothing.
func (m *machine) addSecrets(e env, req *kmsg.AlterUserSCRAMCredentialsRequest) decision {
	addition, isValid := backupwire.AdditionIn(req)
	if !isValid {
		return decision{reply: failAll(req, refuse(kerr.InvalidRequest, "The secrets cannot be read, or the request also names users."))}
	}
	var answer backupwire.Answer
	records, err := m.addCredentials(addition.Credentials, &answer)
	if err != nil {
		return decision{reply: failAll(req, err)}
	}
	settings, err := m.addSecretSettings(e, addition.Settings, &answer)
	if err != nil {
		return decision{reply: failAll(req, err)}
	}
	records = append(records, settings...)
	answer.Added = len(records)
	resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	answer.Put(&resp.UnknownTags)
	return m.configsAltered(e, req, resp, !addition.Execute, records)
}

func (m *machine) addCredentials(credentials []backupwire.Credential, answer *backupwire.Answer) (records []metadata.Record, _ *apiError) {
	isSeen := map[string]bool{}
	for _, c := range credentials {
		newHash := scramHashes[c.Mechanism]
		switch {
		case !m.hard.image.HasScram():
			return nil, refuse(kerr.UnsupportedVersion, "The current metadata.version does not support SCRAM")
		case c.User == "" || newHash == nil || len(c.StoredKey) != newHash().Size() || len(c.ServerKey) != newHash().Size(),
			len(c.User) > math.MaxInt16, checkIterations(c.Iterations) != nil:
			return nil, refuse(kerr.UnacceptableCredential, "The saved credential of user %.100q is not valid.", c.User)
		}
		name := fmt.Sprintf("user %s (SCRAM-SHA-%d)", c.User, 8*newHash().Size())
		old := m.hard.image.ScramCredential(c.Mechanism, c.User)
		switch {
		case isSeen[name]:
			return nil, refuse(kerr.DuplicateResource, "The secrets have two credentials for %.120s.", name)
		case old == nil:
			records = append(records, &metadata.UserScramCredentialRecord{
				Name: c.User, Mechanism: c.Mechanism, Salt: c.Salt, Iterations: c.Iterations,
				StoredKey: c.StoredKey, ServerKey: c.ServerKey,
			})
		case !bytes.Equal(old.StoredKey, c.StoredKey): // The key depends on the salt and the iterations too.
			answer.Kept = append(answer.Kept, name)
		}
		isSeen[name] = true
	}
	return records, nil
}

func (m *machine) addSecretSettings(e env, settings map[string]string, answer *backupwire.Answer) ([]metadata.Record, *apiError) {
	var missing []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, name := range sortedNames(settings) {
		old, exists := m.hard.image.Config(metadata.BrokerConfig, "")[name]
		switch {
		case config.IsMirrorSetting(name):
			return nil, refuse(kerr.InvalidConfig, "The setting %.100q belongs to a mirror. Use gregor mirror.", name)
		case !exists:
			missing = append(missing, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(settings[name])})
		case old != settings[name]:
			answer.Kept = append(answer.Kept, "setting "+name)
		}
	}
	if len(missing) == 0 {
		return nil, nil
	}
	return m.alterResource(e, m.newPendingSettings(), metadata.ConfigResource{Kind: metadata.BrokerConfig}, missing)
}
