{{/*
The variables of a member, as a YAML list: those of the chart, and then `environment`.

Charts before 0.5.0 defined an overridden variable twice. A patch that removes one definition
deletes both, and a patch that changes the value reaches only the first, which has no effect. A
duplicate in the installed StatefulSet therefore stays, and its value cannot change. No other
variable is defined twice, because Helm 4's server-side apply rejects that.
*/}}
{{- define "kvorum.memberVariables" -}}
{{- $overrides := .Values.environment | default dict }}
{{- $variables := list }}
{{- $replaced := dict }}
{{- $wanted := dict }}
{{- range include "kvorum.chartVariables" . | fromYamlArray }}
{{- $_ := set $wanted .name (.value | default "") }}
{{- /* The URLs need the name of the pod, even if an override then renames the member. */}}
{{- if or (eq .name "ETCD_NAME") (not (hasKey $overrides .name)) }}{{ $variables = append $variables . }}
{{- else }}{{ $_ := set $replaced .name .value }}
{{- end }}
{{- end }}
{{- range $name, $value := $overrides }}{{ $_ := set $wanted $name (include "kvorum.text" $value) }}{{ end }}

{{- $live := include "kvorum.installedVariables" . | fromYamlArray }}
{{- $installed := dict }}
{{- $duplicates := list }}
{{- range $live }}
{{- if and (hasKey $installed .name) (ne .name "ETCD_NAME") }}{{ $duplicates = append $duplicates .name }}{{ end }}
{{- $_ := set $installed .name (.value | default "") }}
{{- end }}

{{- $kept := list }}
{{- range $name, $_ := $overrides }}
{{- $variable := dict "name" $name "value" (include "kvorum.expandReplaced" (list $name (get $wanted $name) $replaced)) }}
{{- $variables = append $variables $variable }}
{{- /* Kubernetes can patch the other variables only if the two definitions are equal and adjacent. */}}
{{- if and (has $name $duplicates) (eq $variable.value (get $installed $name)) }}
{{- $variables = append $variables $variable }}
{{- $kept = append $kept $name }}
{{- end }}
{{- end }}

{{- if and $duplicates (deepEqual $wanted $installed) }}{{ $variables = $live }}
{{- else }}
{{- range $name := $duplicates }}
{{- if not (has $name $kept) }}
{{- fail (printf "the installed StatefulSet defines %s twice, and Kubernetes cannot apply this change to it. Run `kubectl delete statefulset %s --namespace %s --cascade=orphan`, which keeps the pods and their volumes, and upgrade again" $name $.Release.Name $.Release.Namespace) }}
{{- end }}
{{- end }}
{{- end }}
{{- toYaml $variables }}
{{- end }}

{{/* The variables of the installed StatefulSet, as a YAML list. Empty for `helm template`. */}}
{{- define "kvorum.installedVariables" -}}
{{- $variables := list }}
{{- range lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "template" "spec" "containers" list }}
{{- if eq .name "etcd" }}{{ $variables = .env | default list }}{{ end }}
{{- end }}
{{- toYaml $variables }}
{{- end }}

{{/*
Replaces $(NAME) in an override with the chart's value of NAME, if no earlier variable defines NAME.
Takes the override's name, its text, and the chart's values of the overridden variables.
*/}}
{{- define "kvorum.expandReplaced" -}}
{{- $own := index . 0 }}
{{- $parts := list }}
{{- /* Kubernetes reads $$ as an escaped dollar sign. */}}
{{- range $part := splitList "$$" (index . 1) }}
{{- range $name, $value := index $ 2 }}
{{- if ge $name $own }}{{ $part = replace (printf "$(%s)" $name) $value $part }}{{ end }}
{{- end }}
{{- $parts = append $parts $part }}
{{- end }}
{{- join "$$" $parts }}
{{- end }}
