- name: Manage the cluster
  any_errors_fatal: true
  environment:
    PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin # sudo may leave out /usr/local
  vars:
    paceline_all_options: "{{ paceline_node_options + (['--address', paceline_address] if paceline_address else []) }}"
  block:
    - name: Inspect the nodes
      ansible.builtin.import_tasks: inspect.yml

    - name: Install the package
      ansible.builtin.import_tasks: install.yml
      when: paceline_package | length > 0

    - name: Write the password files
      ansible.builtin.copy:
        dest: /etc/paceline/{{ item }}
        content: "{{ paceline_secrets[item] }}"
        owner: root
        group: root
        mode: "0600"
      loop: "{{ paceline_secrets | list }}"
      no_log: true
      diff: false

    - name: Create or grow the cluster
      ansible.builtin.import_tasks: membership.yml

    - name: Store the secrets
      ansible.builtin.import_tasks: secrets.yml
      when: paceline_cluster_secrets | length > 0 and inventory_hostname == paceline_contact and (paceline_is_member or not paceline_check_mode)

    - name: Apply the configuration
      ansible.builtin.import_tasks: configure.yml
      when: paceline_configuration | length > 0 and inventory_hostname == paceline_contact
