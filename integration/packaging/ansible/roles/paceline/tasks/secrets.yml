- name: List the cluster's secrets
  ansible.builtin.command: paceline secret list --json
  register: paceline_stored
  check_mode: false
  changed_when: false

- name: Create the missing secrets
  ansible.builtin.command:
    argv: "{{ ['true'] if paceline_check_mode else ['paceline', 'secret', 'set', item] }}"
    stdin: "{{ paceline_cluster_secrets[item] }}"
  loop: "{{ paceline_cluster_secrets | list }}"
  when: item not in (paceline_stored.stdout | from_json).secrets | map(attribute='name')
  check_mode: false
  no_log: true
