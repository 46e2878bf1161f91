package controller

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"hash"

	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// scramHashes are the SCRAM mechanisms by their number in the protocol.
var scramHashes = map[int8]func() hash.Hash{1: sha256.New, 2: sha512.New}

// The allowed range of a SCRAM credential's iteration count.
const (
	minScramIterations = 4096
	maxScramIterations = 16384
)

// alterScram handles AlterUserScramCredentials (KIP-554). A request may name each user once.
func (m *machine) alterScram(req *kmsg.AlterUserSCRAMCredentialsRequest) decision {
	named := map[string]int{}
	for _, d := range req.Deletions {
		named[d.Name]++
	}
	for _, u := range req.Upsertions {
		named[u.Name]++
	}
	made, refused := map[string]metadata.Record{}, map[string]*apiError{}
	check := func(user string, mechanism int8) *apiError {
		switch {
		case named[user] > 1:
			return refuse(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")
		case !m.hard.image.HasScram():
			return refuse(kerr.UnsupportedVersion, "The current metadata.version does not support SCRAM")
		case user == "":
			return refuse(kerr.UnacceptableCredential, "Username must not be empty")
		case scramHashes[mechanism] == nil:
			return refuse(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
		}
		return nil
	}
	for _, d := range req.Deletions {
		if err := check(d.Name, d.Mechanism); err != nil {
			refused[d.Name] = err
		} else if m.hard.image.ScramCredential(d.Mechanism, d.Name) == nil {
			refused[d.Name] = refuse(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")
		} else {
			made[d.Name] = &metadata.RemoveUserScramCredentialRecord{Name: d.Name, Mechanism: d.Mechanism}
		}
	}
	for _, u := range req.Upsertions {
		refused[u.Name] = cmp.Or(check(u.Name, u.Mechanism), checkIterations(u.Iterations))
		if refused[u.Name] == nil {
			made[u.Name] = scramCredential(u)
		}
	}
	resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	var records []metadata.Record
	for _, user := range scramUsers(req) {
		if r := made[user]; r != nil {
			records = append(records, r)
		}
		resp.Results = append(resp.Results, scramResult(user, refused[user]))
	}
	records = append(records, m.tokensOfDeletedUsers(records)...)
	if len(records) > maxRecordsPerRequest {
		return decision{reply: failAll(req, errTooManyRecords)}
	}
	return decision{records: records, reply: resp}
}

// tokensOfDeletedUsers returns the removals of the delegation tokens whose owner loses its last
// credential. Apache Kafka keeps these tokens, so a deleted user can log in with them for days.
func (m *machine) tokensOfDeletedUsers(changes []metadata.Record) (removals []metadata.Record) {
	isDeleted := map[string]bool{}
	for _, change := range changes {
		removal, isRemoval := change.(*metadata.RemoveUserScramCredentialRecord)
		if !isRemoval {
			continue
		}
		hasOther := false
		for mechanism := range scramHashes {
			hasOther = hasOther || mechanism != removal.Mechanism && m.hard.image.ScramCredential(mechanism, removal.Name) != nil
		}
		isDeleted["User:"+removal.Name] = !hasOther
	}
	for token := range m.hard.image.DelegationTokens() {
		if isDeleted[token.Owner] {
			removals = append(removals, &metadata.RemoveDelegationTokenRecord{TokenID: token.TokenID})
		}
	}
	return removals
}

func checkIterations(n int32) *apiError {
	switch {
	case n < minScramIterations:
		return refuse(kerr.UnacceptableCredential, "Too few iterations")
	case n > maxScramIterations:
		return refuse(kerr.UnacceptableCredential, "Too many iterations")
	}
	return nil
}

// scramCredential returns what a server stores for a salted password (RFC 5802): enough to check a
// login, not enough to log in.
func scramCredential(u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) *metadata.UserScramCredentialRecord {
	newHash := scramHashes[u.Mechanism]
	mac := func(text string) []byte {
		h := hmac.New(newHash, u.SaltedPassword)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	stored := newHash()
	stored.Write(mac("Client Key"))
	return &metadata.UserScramCredentialRecord{
		Name: u.Name, Mechanism: u.Mechanism, Salt: u.Salt, Iterations: u.Iterations,
		StoredKey: stored.Sum(nil), ServerKey: mac("Server Key"),
	}
}

// scramUsers returns the users in a request, without duplicates.
func scramUsers(req *kmsg.AlterUserSCRAMCredentialsRequest) (users []string) {
	seen := map[string]bool{}
	add := func(user string) {
		if !seen[user] {
			seen[user] = true
			users = append(users, user)
		}
	}
	if backupwire.IsAsked(&req.UnknownTags) {
		add("") // The response has no other place for an error.
	}
	for _, d := range req.Deletions {
		add(d.Name)
	}
	for _, u := range req.Upsertions {
		add(u.Name)
	}
	return users
}

func scramResult(user string, err *apiError) kmsg.AlterUserSCRAMCredentialsResponseResult {
	result := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
	result.User = user
	err.put(&result.ErrorCode, &result.ErrorMessage)
	return result
}
