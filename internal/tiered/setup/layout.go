package setup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/userfile"
	"gregor/internal/config"
	"gregor/internal/tiered/layout"
)

const (
	encryptKey  = "rsm.config.encryption.enabled"
	keyPairsKey = "rsm.config.encryption.key.pairs"
	keyPairKey  = "rsm.config.encryption.key.pair.id"

	maxKeyFileBytes = 1 << 20
)

// layoutOptions returns how segments are written. The key pairs are loaded even with encryption
// off: older segments may need them.
func layoutOptions(plugins *config.Values, prefix string) (layout.Options, error) {
	o := layout.Options{
		Prefix:            prefix,
		ChunkSize:         plugins.Int("rsm.config.chunk.size"),
		Compress:          plugins.Bool("rsm.config.compression.enabled"),
		CompressHeuristic: plugins.Bool("rsm.config.compression.heuristic.enabled"),
		Encrypt:           plugins.Bool(encryptKey),
		KeyID:             plugins.String(keyPairKey),
		Keys:              map[string]layout.KeyPair{},
	}
	if o.CompressHeuristic && !o.Compress {
		return o, errors.New("rsm.config.compression.heuristic.enabled=true needs rsm.config.compression.enabled=true")
	}
	if o.Encrypt && !slices.Contains(plugins.List(keyPairsKey), o.KeyID) {
		return o, fmt.Errorf("%s=true needs %s, which must be one of the pairs in %s", encryptKey, keyPairKey, keyPairsKey)
	}
	for _, name := range plugins.List("rsm.config.custom.metadata.fields.include") {
		field, err := layout.ParseCustomField(name)
		if err != nil {
			return o, err
		}
		o.CustomFields = append(o.CustomFields, field)
	}
	for _, id := range plugins.List(keyPairsKey) {
		pair, err := loadKeyPair(plugins, id)
		if err != nil {
			return o, fmt.Errorf("the key pair %s of %s: %w", id, keyPairsKey, err)
		}
		o.Keys[id] = pair
	}
	return o, nil
}

func loadKeyPair(plugins *config.Values, id string) (layout.KeyPair, error) {
	public, err := readKeyFile(plugins, keyPairsKey+"."+id+".public.key.file")
	if err != nil {
		return layout.KeyPair{}, err
	}
	private, err := readKeyFile(plugins, keyPairsKey+"."+id+".private.key.file")
	if err != nil {
		return layout.KeyPair{}, err
	}
	return layout.LoadKeyPair(public, private)
}

// readKeyFile reads the file that a setting names.
func readKeyFile(plugins *config.Values, key string) ([]byte, error) {
	path, ok := plugins.Text(key)
	if !ok {
		return nil, fmt.Errorf("%s is not set", key)
	}
	return userfile.Read(strings.TrimSpace(path), maxKeyFileBytes)
}
