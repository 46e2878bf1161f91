package config

// The settings of the automatic backup.
const (
	BackupURLKey      = "backup.url"
	BackupIntervalKey = "backup.interval.ms"
)

// HasBackup reports whether the automatic backup is on.
func (v *Values) HasBackup() bool { return v.Has(BackupURLKey) }

// usesStore reports whether the settings of a store's credentials and keys (rsm.config.*) count.
func (v *Values) usesStore() bool { return v.HasTiering() || v.HasBackup() }

// backupWarnings warns of an interval without a store, because no backup is made then.
func (v *Values) backupWarnings() []Warning {
	if _, hasInterval := v.staticProps()[BackupIntervalKey]; hasInterval && !v.HasBackup() {
		return []Warning{{BackupIntervalKey, "no backup is made without " + BackupURLKey}}
	}
	return nil
}
