package metalog

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"

	"gregor/internal/base/jsonfile"
	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
)

// FormerVotersFile lists the voters that gregor recover has left out of the quorum. It is stored in
// the directory of the metadata log, so that it is moved or copied together with the log. Apache
// Kafka ignores it.
const FormerVotersFile = "gregor-former-voters.json"

const formerVotersVersion = 1

// formerVoters is the JSON content of FormerVotersFile.
type formerVoters struct {
	Version int           `json:"version"`
	Voters  []formerVoter `json:"voters"`
}

type formerVoter struct {
	ID        int32              `json:"id"`
	Endpoints []journal.Endpoint `json:"endpoints"`
}

// WriteFormerVoters stores the voters that `gregor recover` has removed from the quorum. They are
// added back once they have fetched the recovered log. Their directory ids are not stored, because
// a voter may return with a new disk.
//
// The file is written to logDir, the directory that contains the metadata log's segments. An empty
// list removes the file.
func WriteFormerVoters(fsys vfs.FS, logDir string, voters []journal.Voter) error {
	path := filepath.Join(logDir, FormerVotersFile)
	if len(voters) == 0 {
		if err := fsys.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return fsys.SyncDir(logDir)
	}
	file := formerVoters{Version: formerVotersVersion}
	for _, v := range voters {
		file.Voters = append(file.Voters, formerVoter{ID: v.ID, Endpoints: v.Endpoints})
	}
	return jsonfile.Write(fsys, path, file)
}

// ReadFormerVoters returns the voters that WriteFormerVoters has stored, or nil if the file does
// not exist. A file of an unknown version is an error.
func ReadFormerVoters(fsys vfs.FS, logDir string) ([]journal.Voter, error) {
	path := filepath.Join(logDir, FormerVotersFile)
	text, err := vfs.ReadFile(fsys, path, math.MaxInt64)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var file formerVoters
	if err := jsonfile.Decode(text, formerVotersVersion, &file); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var voters []journal.Voter
	for _, v := range file.Voters {
		voters = append(voters, journal.Voter{ID: v.ID, Endpoints: v.Endpoints})
	}
	return voters, nil
}
