- name: Install raftwall
  hosts: firewalls
  become: true
  gather_facts: false
  tasks:
    - name: Read the status
      ansible.builtin.command: raftwall status --json
      register: before
      check_mode: false
      changed_when: false
      failed_when: false

    - name: Install keepalived and the tools
      when: not raftwall_witness | default(false) | bool
      ansible.builtin.apt:
        name: [keepalived, conntrack, nftables]

    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ raftwall_package }}"
        dest: /var/cache/raftwall.deb
        mode: "0644"
      register: copied

    # On a running member this only checks, because an upgrade restarts raftwalld.
    - name: Install the package, or find out that it is an upgrade
      when: not (ansible_check_mode and copied is changed)
      ansible.builtin.apt:
        deb: /var/cache/raftwall.deb
      check_mode: "{{ ansible_check_mode or before.rc == 0 }}"
      register: package

    - name: Choose the order of the upgrades
      when: before.rc == 0 and package is changed and not ansible_check_mode
      vars:
        status: "{{ before.stdout | from_json }}"
      ansible.builtin.group_by:
        key: "raftwall_{{ 'masters' if status.node in status.groups | map(attribute='active') else 'standbys' }}"

- name: Upgrade one member at a time, the standbys first
  hosts: "{{ groups.raftwall_standbys | default([]) + groups.raftwall_masters | default([]) or '!all' }}"
  become: true
  gather_facts: false
  serial: 1
  vars:
    status: "{{ before.stdout | from_json }}"
    release: "{{ (status.members | selectattr('id', 'eq', status.node) | first).version }}"
    # A witness, a trial and a drained firewall are not ready. A firewall without a ready partner keeps the traffic.
    drains: "{{ status.ready and status.members | selectattr('ready') | list | length > 1 }}"
  tasks:
    - name: Drain the firewall
      when: drains
      ansible.builtin.command: raftwall drain {{ '--for 15m' if release is version('0.6', '>=') else '' }}

    - name: Upgrade the package
      ansible.builtin.apt:
        deb: /var/cache/raftwall.deb

    - name: End the drain
      when: drains
      ansible.builtin.command: raftwall undrain

    - name: Wait until the member is back
      vars:
        after: "{{ answer.stdout | from_json }}"
      ansible.builtin.command: raftwall status --json
      register: answer
      changed_when: false
      until: answer.rc == 0 and (after.quorum or not status.quorum) and (after.ready or not drains)
      retries: 300
      delay: 2

- name: Write the files, and run raftwall up
  hosts: firewalls
  become: true
  gather_facts: false
  tasks:
    - name: Write the secret
      ansible.builtin.copy:
        content: "{{ raftwall_secret }}\n"
        dest: /etc/raftwall/secret
        mode: "0600"
      diff: false
      register: secret

    - name: Write raftwall.yaml
      ansible.builtin.template:
        src: raftwall.yaml.j2
        dest: /etc/raftwall/raftwall.yaml
        mode: "0644"
        backup: true
      register: config

    - name: Write keepalived.conf
      when: raftwall_keepalived_template | default(false) and not raftwall_witness | default(false) | bool
      ansible.builtin.template:
        src: "{{ raftwall_keepalived_template }}"
        dest: /etc/keepalived/keepalived.conf
        group: raftwall
        mode: "0640"
        backup: true
        validate: keepalived --config-test --use-file %s
      register: keepalived
      notify: Reload keepalived

    - name: Write this firewall's part of the rules
      when: raftwall_local_rules is defined
      block:
        - name: Create the directory for includes
          ansible.builtin.file:
            path: /etc/raftwall/rules.d
            state: directory
            mode: "0755"

        - name: Write local.nft
          ansible.builtin.copy:
            content: "{{ raftwall_local_rules }}"
            dest: /etc/raftwall/rules.d/local.nft
            mode: "0644"

    # In check mode it would judge the old files, so it runs only if they are up to date.
    - name: Run raftwall up
      when: not ansible_check_mode or [copied, package, secret, config, keepalived] | select('changed') | list == []
      ansible.builtin.command: >-
        raftwall up --yes --json
        {{ '--trial' if raftwall_trial | default(false) | bool else '' }}
        {{ '--dry-run' if ansible_check_mode else '' }}
      check_mode: false
      register: up
      changed_when: up.rc == 0 and (up.stdout | from_json).changed
      failed_when: up.rc != 0 or (up.stdout | from_json).state != 'member'

  handlers:
    # Only raftwall up may start keepalived, because it knows when the firewall is ready.
    - name: Reload keepalived
      ansible.builtin.command: systemctl try-reload-or-restart keepalived

- name: Apply the rules
  hosts: firewalls
  become: true
  gather_facts: false
  tasks:
    # In check mode the cluster may lack the files above, so the rules are compared only on one that is up to date.
    - name: Apply the rules on one firewall, for all
      when: raftwall_rules is defined and not (ansible_check_mode and (up is skipped or up is changed))
      block:
        # It also reports a change if the rules in a kernel were changed by hand.
        - name: Compare the rules
          run_once: true
          ansible.builtin.command:
            cmd: raftwall rules diff - --json
            stdin: "{{ lookup('ansible.builtin.template', raftwall_rules) }}"
          check_mode: false
          register: rules
          changed_when: rules.rc == 0 and (rules.stdout | from_json).changed

        - name: Change the rules
          when: rules is changed and not ansible_check_mode
          block:
            - name: Read the options of ssh
              ansible.builtin.set_fact:
                ssh_options: "{{ lookup('ansible.builtin.config', 'ssh_extra_args', plugin_type='connection', plugin_name='ssh') }}"

            - name: Load the rules
              run_once: true
              ansible.builtin.command:
                cmd: >-
                  raftwall rules apply - --confirm-within 2m --message Ansible
                  {{ '--force' if raftwall_rules_force | default(false) | bool else '' }}
                stdin: "{{ lookup('ansible.builtin.template', raftwall_rules) }}"
              register: loaded

            - name: Show the effect on the traffic
              run_once: true
              ansible.builtin.debug:
                msg: "{{ loaded.stdout_lines | reject('match', 'To (keep|undo) them') | list }}"

            # Unlike an option after -o, -S overrides a ControlPath in ssh_args.
            - name: Log in through a new connection
              ansible.builtin.raw: "true"
              become: false
              vars:
                ansible_ssh_extra_args: "{{ ssh_options }} -S none"
              ignore_unreachable: true
              changed_when: false
              register: login

            - name: Find the hosts that refuse a login
              ansible.builtin.set_fact:
                locked_out: >-
                  {{ ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars, 'login'))
                     | selectattr(1, 'unreachable') | map('first') | list }}

            # If the old connection is lost too, the firewalls return at the deadline.
            - name: Cancel the change
              when: locked_out | length > 0
              run_once: true
              ansible.builtin.command: raftwall rules cancel
              ignore_unreachable: true
              failed_when: false

            - name: Report the failed login
              when: locked_out | length > 0
              run_once: true
              ansible.builtin.fail:
                msg: The new rules block a new login to {{ locked_out | join(', ') }}, so the firewalls return to their earlier rules.

            - name: Confirm the rules
              run_once: true
              ansible.builtin.command: raftwall rules confirm
