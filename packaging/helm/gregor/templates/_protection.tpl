{{- /*
The listener EXTERNAL must not be more open than BROKER, although settings with the prefix of BROKER do not apply to it.
Each node enforces that by listener.protection.map. These templates refuse what the values already show, before any pod stops.
All names here are spelled as in variables, without KAFKA_.
*/}}

{{/* What a listener asks of its clients. The arguments are the root and the listener's name. */}}
{{- define "gregor.protection" -}}
{{- $name := last . }}
{{- $given := include "gregor.givenAll" (first .) | fromYaml }}
{{- $map := include "gregor.protocols" (first .) | upper | nospace }}
{{- $protocol := regexFind (printf "(^|,)%s:[^,]*" $name) $map }}
{{- $tls := hasSuffix "SSL" $protocol }}
{{- $sasl := contains "SASL" $protocol }}
{{- $auth := list (get $given (printf "LISTENER_NAME_%s_SSL_CLIENT_AUTH" $name)) (get $given (printf "TLS_%s_CLIENT_AUTH" $name)) | compact }}
{{- if not (or $auth $sasl) }}
{{- $auth = list $given.SSL_CLIENT_AUTH $given.TLS_CLIENT_AUTH | compact }}
{{- end }}
{{- $certificates := false }}
{{- range $auth }}
{{- /* An unknown value counts as strict inside, and as lax outside. */}}
{{- $certificates = or $certificates (eq (lower .) "required") (and (eq $name "BROKER") (not (has (lower .) (list "none" "requested")))) }}
{{- end -}}
tls: {{ $tls }}
logins: [{{ if $sasl }}SASL, {{ end }}{{ if and $tls $certificates }}certificates{{ end }}]
{{- end }}

{{/* The settings that say whom a login of EXTERNAL admits, and that EXTERNAL has no values of its own for. */}}
{{- define "gregor.sharedLoginSettings" -}}
{{- $names := include "gregor.givenAll" . | fromYaml | keys | join "\n" }}
{{- $settings := dict
  "certificates" (list "SSL_TRUSTSTORE_[LC]" "SSL_PRINCIPAL_MAPPING")
  "SASL" (list "SASL_ENABLED_MECHANISMS" "SASL_JAAS_CONFIG" "EXPECTED_AUDIENCE" "EXPECTED_ISSUER" "JWKS_ENDPOINT_URL") }}
{{- range (include "gregor.protection" (list . "EXTERNAL") | fromYaml).logins }}
{{- range get $settings . }}
{{- if not (regexMatch (print "LISTENER_NAME_EXTERNAL_.*" .) $names) }}
- {{ . }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "gregor.refuseOpenExternal" -}}
{{- if get (include "gregor.givenAll" . | fromYaml) "LISTENER_SECURITY_PROTOCOL_MAP" | regexMatch "[?$]" }}
{{- fail "externalAccess must see the protocols of the listeners; write listener.security.protocol.map as a plain value" }}
{{- end }}
{{- $inside := include "gregor.protection" (list . "BROKER") | fromYaml }}
{{- $outside := include "gregor.protection" (list . "EXTERNAL") | fromYaml }}
{{- $open := "externalAccess: the listener EXTERNAL would be more open than BROKER, which has " }}
{{- if and $inside.tls (not $outside.tls) }}
{{- fail (print $open "TLS; give EXTERNAL the protocol SSL or SASL_SSL") }}
{{- end }}
{{- if lt (len $outside.logins) (len $inside.logins) }}
{{- fail (print $open (join " and " $inside.logins) "; give EXTERNAL the same protocol, "
  "and for certificates set listener.name.external.ssl.client.auth=required in config") }}
{{- end }}
{{- $names := include "gregor.givenAll" . | fromYaml | keys | sortAlpha | join "\n" }}
{{- range include "gregor.sharedLoginSettings" . | fromYamlArray }}
{{- with regexFind (printf "LISTENER_NAME_BROKER_.*%s.*" .) $names }}
{{- fail (print $open (lower . | replace "_" ".") "; also set that for listener.name.external in config or env") }}
{{- end }}
{{- end }}
{{- $service := include "gregor.external" . | fromYaml }}
{{- $ranges := $service.loadBalancerSourceRanges }}
{{- $isLimited := or (eq $service.type "ClusterIP") (and $ranges (not (join "," $ranges | regexMatch `/0\s*(,|$)`))) }}
{{- if not (or $outside.logins $isLimited .Values.externalAccess.insecure) }}
{{- fail (print "externalAccess would let everybody who reaches a " $service.type " read and delete all data. Ask for a login with "
  "sasl.existingSecret or ssl.client.auth=required in config, or set externalAccess.service.loadBalancerSourceRanges. "
  "If only you can reach the Services, set externalAccess.insecure=true") }}
{{- end }}
{{- end }}

{{/*
The case that the node cannot catch. The users of KAFKA_CLIENT_USERS become a setting of EXTERNAL itself, so they look intended also
if extraEnvVarsSecret gives BROKER other users.
*/}}
{{- define "gregor.refuseOpenExternalScript" -}}
users() { env | grep -Eq "^KAFKA_(CFG_)?LISTENER_NAME_$1_PLAIN_SASL_JAAS_CONFIG"; }
if [ -n "$KAFKA_CLIENT_USERS$KAFKA_CLIENT_USERS_FILE" ] && users BROKER && ! users EXTERNAL; then
  echo "The listener EXTERNAL may be more open than BROKER: also set the variable KAFKA_LISTENER_NAME_EXTERNAL_PLAIN_SASL_JAAS_CONFIG" >&2
  exit 1
fi
{{- end }}
